"""Make a plugin that the user installed available in another Vagrant home. Vagrant keeps plugins per home."""

import json
from contextlib import suppress
from pathlib import Path
from typing import Any

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.directories import write_atomically
from swarmdrill._internal.host.host import Host

# Vagrant's list of installed plugins, and their gems by Ruby version (lib/vagrant/plugin/manager.rb, bundler.rb).
_PLUGINS_FILE, _GEMS_DIRECTORY = "plugins.json", "gems"


def share_plugin(name: str, home: Path, host: Host) -> None:
    """List the user's plugin in `home` and link its gems. A system-wide plugin, such as Debian's, needs neither."""
    user_home = locations.expand_home(host.environment().get("VAGRANT_HOME") or "~/.vagrant.d").resolve()
    if user_home == home.resolve():
        return
    links = [each for each in (home / _GEMS_DIRECTORY).glob("*") if each.is_symlink()]
    plugin = _read_plugin(user_home, name)
    if plugin is None:
        if links:  # the plugin was shared earlier, but the user has since uninstalled it
            for each in (home / _PLUGINS_FILE, *links):
                each.unlink(missing_ok=True)
        return
    (home / _GEMS_DIRECTORY).mkdir(parents=True, exist_ok=True)
    for user_gems in (user_home / _GEMS_DIRECTORY).glob("*"):
        _ensure_symlink(home / _GEMS_DIRECTORY / user_gems.name, user_gems)
    write_atomically(home / _PLUGINS_FILE, json.dumps({"version": "1", "installed": {name: plugin}}))


def _read_plugin(home: Path, name: str) -> Any:
    """Return the plugin's entry in a home's list; None if there is none, or no readable list."""
    with suppress(OSError, ValueError, LookupError, TypeError):
        return json.loads((home / _PLUGINS_FILE).read_bytes())["installed"][name]
    return None


def _ensure_symlink(link: Path, target: Path) -> None:
    if link.is_symlink() and link.readlink() != target:
        link.unlink()
    # Remove the empty directory that Vagrant creates at `link`. A directory with gems was filled on purpose, and stays.
    with suppress(OSError):
        link.rmdir()
    with suppress(FileExistsError):
        link.symlink_to(target)
