"""A Vagrant box that is used without swarmdrill accepts only the SSH key that its embedded Vagrantfile generates."""

import json
import os
import subprocess
from pathlib import Path

import pytest

from fakes.vagrant import has_vagrant
from swarmdrill._internal.lab.machines.build import box
from swarmdrill._internal.lab.machines.virtualbox import disk

# Prints Vagrant's configuration for a directory. The VirtualBox case works without the libvirt plugin.
PRINT_CONFIG = """
require "json"
require "vagrant"
config = Vagrant::Environment.new(cwd: ARGV[0], ui_class: Vagrant::UI::Silent).vagrantfile.config
machine = config.vm.get_provider_config(ARGV[1].to_sym)
puts JSON.generate(
  key: config.ssh.private_key_path, insert_key: config.ssh.insert_key,
  start: ARGV[1] == "libvirt" ? machine.cmd_line : machine.customizations.flatten.join(" ")
)
"""
RSA_PUBLIC_KEY_PREFIX = b"AAAAB3NzaC1yc2E"  # how every ssh-rsa key starts in base64
HAS_LIBVIRT = Path("/usr/share/vagrant-plugins/plugins.d/vagrant-libvirt.json").exists()
PROVIDERS = [
    pytest.param(
        "libvirt",
        box.VAGRANTFILE,
        marks=pytest.mark.skipif(not HAS_LIBVIRT, reason="Debian's vagrant-libvirt is not installed"),
    ),
    pytest.param("virtualbox", disk.VAGRANTFILE),
]

pytestmark = pytest.mark.skipif(not has_vagrant(), reason="Vagrant is not one of this system's Ruby libraries")


def load_config(directory: Path, provider: str) -> dict[str, object]:
    result = subprocess.run(
        ["ruby", "-e", PRINT_CONFIG, str(directory), provider],
        env={**os.environ, "VAGRANT_HOME": str(directory / "home"), "LANG": "C.UTF-8"},
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    assert result.returncode == 0, result.stderr
    return json.loads(result.stdout.splitlines()[-1])


@pytest.mark.parametrize(("provider", "vagrantfile"), PROVIDERS)
def test_key_is_generated_once_and_passed_to_the_machine(provider: str, vagrantfile: str, tmp_path: Path) -> None:
    box_directory = tmp_path / "boxes of Jürgen's"
    box_directory.mkdir()
    (box_directory / "Vagrantfile").write_text(vagrantfile, encoding="utf-8")
    config = load_config(box_directory, provider)
    private_key = box_directory / "id_ed25519"
    assert config["key"] == [str(private_key)] or config["key"] == str(private_key)
    assert config["insert_key"] is False, "Vagrant must not try its well-known insecure key"
    assert private_key.stat().st_mode & 0o077 == 0
    public_key = private_key.with_suffix(".pub").read_text(encoding="ascii").split()[1]
    # `start` is the kernel command line (libvirt) or the VBoxManage customizations (VirtualBox).
    assert public_key in str(config["start"])
    assert load_config(box_directory, provider) == config, "the key was generated again"


def test_node_files_contain_no_rsa_public_key() -> None:
    for path in box.NODES_DIRECTORY.rglob("*"):
        if path.is_file():
            assert RSA_PUBLIC_KEY_PREFIX not in path.read_bytes(), path
