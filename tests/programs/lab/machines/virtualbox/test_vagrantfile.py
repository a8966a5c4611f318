"""Vagrant's configuration for a VirtualBox plan, and `vagrant validate` on it."""

import dataclasses
import json
import os
import shutil
import subprocess
from pathlib import Path

import pytest

from fakes import ROOT
from fakes.hosts import host
from fakes.programs import only_shims
from fakes.vagrant import has_vagrant
from swarmdrill._internal.lab.machines.build import box
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.machines.plan import Node, Plan
from swarmdrill._internal.lab.machines.virtualbox import provider
from swarmdrill._internal.lab.machines.virtualbox.provider import VirtualBox

FIRMWARE_KEY_PREFIX = "VBoxInternal/Devices/pcbios/0/Config"
# One machine's configuration, as Vagrant has it once every Vagrantfile is read.
PRINT_CONFIG = """
require "json"
require "vagrant"
config = Vagrant::Environment.new(cwd: ARGV[0]).vagrantfile
config = config.machine_config(:manager2, :virtualbox, nil, nil, false)[:config]
vm = config.vm.get_provider_config(:virtualbox)
puts JSON.generate(
  name: vm.name, nic: vm.default_nic_type, adapters: vm.network_adapters, additions: vm.check_guest_additions,
  customizations: vm.customizations, networks: config.vm.networks, box: config.vm.box, version: config.vm.box_version,
  insert_key: config.ssh.insert_key, problems: vm.validate(Struct.new(:config).new(config)).values.flatten
)
"""


@pytest.fixture
def lab(tmp_path: Path) -> Lab:
    """A lab planned for VirtualBox, with a key."""
    lab = Lab(tmp_path / "run-1")
    lab.directory.mkdir()
    lab.private_key.touch()
    lab.private_key.with_suffix(".pub").write_text("ssh-ed25519 AAAAkey run-1\n")
    network, subnet = VirtualBox(host()).claim_network(lab.id, lab.directory, "10.254.77.0/24")
    plan = Plan(
        id=lab.id,
        provider=VirtualBox.name,
        engine="26.1.5",
        network=network,
        subnet=subnet,
        registry=False,
        pace=1.0,
        machine=VirtualBox(host()).machine_options(lab.id, lab.directory, "26.1.5.7"),
        nodes=tuple(Node(f"manager{i}", "manager", f"10.254.77.{10 + i}") for i in (1, 2, 3)),
    )
    lab.plan_file.write_text(json.dumps(dataclasses.asdict(plan)))
    return lab


@pytest.mark.skipif(not has_vagrant(), reason="Vagrant is not one of this system's Ruby libraries")
class TestVagrantfile:
    def environment(self, lab: Lab, **overrides: str) -> dict[str, str]:
        return {
            **os.environ,
            "SWARMDRILL_LAB": str(lab.directory),
            "VAGRANT_HOME": str(lab.directory / "home"),
            "VAGRANT_DOTFILE_PATH": str(lab.vagrant_data_directory),
            "LANG": "C.UTF-8",
            **overrides,
        }

    def test_machine_configuration_matches_the_plan(self, lab: Lab) -> None:
        result = subprocess.run(
            ["ruby", "-e", PRINT_CONFIG, str(ROOT)],
            capture_output=True,
            text=True,
            check=False,
            env=self.environment(lab),
        )
        assert result.returncode == 0, result.stderr
        config = json.loads(result.stdout.splitlines()[-1])
        assert config["problems"] == []
        assert config["name"] == f"swarmdrill-{lab.id}-manager2"
        assert provider.LAB_MACHINE_NAME.fullmatch(config["name"])
        assert (config["box"], config["version"]) == (box.BOX_NAME, "26.1.5.7")
        assert config["nic"] == "virtio"
        assert config["adapters"] == {"1": ["nat", {}]}
        assert config["additions"] is False
        assert config["insert_key"] is False

        networks = dict(config["networks"])
        assert networks["forwarded_port"]["host_ip"] == "127.0.0.1"
        private_network = networks["private_network"]
        assert private_network["ip"] == "10.254.77.12"
        assert private_network["virtualbox__intnet"] == f"swarmdrill-{lab.id}"
        assert private_network["auto_config"] is False, (
            "Vagrant must not restart the network, which is already configured"
        )

        assert {event for event, _ in config["customizations"]} == {"pre-boot"}
        commands = [command for _, command in config["customizations"]]
        assert ["modifyvm", "id", "--natnet1", provider.NAT_NETWORK] in commands
        # Each of these is ["setextradata", machine, key, value].
        extra_data_commands = [command for command in commands if command[0] == "setextradata"]
        extra_data = {key: value for _, _, key, value in extra_data_commands}
        # The machine learns its identity and SSH key from the firmware's DMI strings.
        prefix, name, machine_id, address = extra_data[f"{FIRMWARE_KEY_PREFIX}/DmiSystemSKU"].split(" ")
        assert (prefix, name, address) == ("swarmdrill", "manager2", "10.254.77.12/24")
        assert len(bytes.fromhex(machine_id)) == 16
        assert private_network["mac"] == f"02{machine_id[:10]}"
        assert extra_data[f"{FIRMWARE_KEY_PREFIX}/DmiSystemSerial"] == "AAAAkey"
        # The DMI table has 768 bytes (VBOX_DMI_TABLE_SIZE, VirtualBox 7.1). VirtualBox itself uses about 420 of them,
        # and a real Ed25519 key 68. No string may exceed 255.
        assert len(extra_data[f"{FIRMWARE_KEY_PREFIX}/DmiSystemSKU"]) < min(256, 768 - 420 - 68)
        assert extra_data[provider.DIRECTORY_KEY] == str(lab.directory)

    @pytest.mark.parametrize(
        ("without_box", "problem"), [(False, ""), (True, "box must be specified")], ids=["complete plan", "no box"]
    )
    def test_vagrant_validate_accepts_only_a_complete_plan(
        self, lab: Lab, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, without_box: bool, problem: str
    ) -> None:
        """VBoxManage is faked, because Vagrant queries its version before it validates provider settings."""
        path = os.environ["PATH"]
        install_program = only_shims(tmp_path / "bin", monkeypatch)
        install_program("VBoxManage", "echo 7.0.20r163906")
        if without_box:
            plan = json.loads(lab.plan_file.read_text())
            plan["machine"]["box"] = None
            lab.plan_file.write_text(json.dumps(plan))
        result = subprocess.run(
            [str(shutil.which("vagrant", path=path)), "validate"],
            capture_output=True,
            text=True,
            check=False,
            cwd=ROOT,
            env=self.environment(lab, PATH=f"{tmp_path}/bin:{path}", VAGRANT_DEFAULT_PROVIDER="virtualbox"),
        )
        assert (result.returncode != 0) == without_box, result.stdout + result.stderr
        assert problem in result.stdout + result.stderr
