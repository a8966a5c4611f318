"""Labs have their own Vagrant home. `share_plugin` makes one of the user's installed plugins available there."""

import json

from fakes import hosts
from swarmdrill._internal.lab.machines.vagrant_plugins import share_plugin


def test_only_the_named_plugin_is_shared_until_it_is_uninstalled(tmp_path, monkeypatch):
    user_home = tmp_path / "user"
    labs_home = tmp_path / "labs"
    (user_home / "gems" / "3.3.8" / "specifications").mkdir(parents=True)
    (labs_home / "gems" / "3.3.8").mkdir(parents=True)
    (user_home / "plugins.json").write_text(json.dumps({"installed": {"vagrant-libvirt": {}, "other": {}}}))
    monkeypatch.setenv("VAGRANT_HOME", str(user_home))
    for _ in range(2):  # sharing twice is harmless
        share_plugin("vagrant-libvirt", labs_home, hosts.host())
    assert list(json.loads((labs_home / "plugins.json").read_text())["installed"]) == ["vagrant-libvirt"]
    assert (labs_home / "gems" / "3.3.8" / "specifications").is_dir()

    # The user uninstalls the plugin. The labs' plugins.json and their link to the user's gems are then removed.
    (user_home / "plugins.json").write_text("")
    share_plugin("vagrant-libvirt", labs_home, hosts.host())
    assert list(labs_home.rglob("*")) == [labs_home / "gems"]
    assert (user_home / "gems" / "3.3.8" / "specifications").is_dir()
