"""The Vagrantfile's calls to `swarmdrill plan`, and the machines that it defines from that plan. Nothing is booted.

The plan is the file lab.json in the lab's directory. It names the provider and describes the machines. On `vagrant up`,
the Vagrantfile calls `swarmdrill plan` to write it, unless it exists. Here, "x" is the value of each unimportant field.
"""

import json
import os
import subprocess
from pathlib import Path

import pytest

from fakes import ROOT
from fakes.vagrant import has_vagrant
from swarmdrill._internal.lab.machines.vagrant import LARGE_HEAP

# Loads the Vagrantfile for the command line in ARGV, and prints each machine's providers.
PRINT_PROVIDERS = """
require "vagrant"
root = ARGV.shift
file = Vagrant::Environment.new(cwd: root, ui_class: Vagrant::UI::Silent).vagrantfile
file.machine_names.each do |name|
  puts "#{name} #{file.machine_config(name, nil, nil, nil, false)[:config].vm.__providers.join(',')}"
end
"""
# A fake `swarmdrill plan` that logs its arguments and writes a plan for the requested provider.
FAKE_PLAN_COMMAND = """#!/bin/sh
echo "$@" >> "$SWARMDRILL_LAB/calls"
provider=docker
for word; do case $word in --provider=*) provider=${word#*=} ;; esac; done
[ $provider = cloud ] && { echo "swarmdrill: --provider 'cloud': choose one of docker, libvirt" >&2; exit 2; }
sed "s/PROVIDER/$provider/" "$SWARMDRILL_LAB/pattern.json" > "$SWARMDRILL_LAB/lab.json"
"""
# Prints each container's image and creation arguments.
PRINT_CONTAINERS = """
require "vagrant"
file = Vagrant::Environment.new(cwd: ARGV.shift, ui_class: Vagrant::UI::Silent).vagrantfile
file.machine_names.each do |name|
  container = file.machine_config(name, :docker, nil, nil, false)[:config].vm.get_provider_config(:docker)
  puts [name, container.image, *container.create_args].join(" ")
end
"""
LIBVIRT_OPTIONS = {"uri": "qemu:///system", "driver": "qemu", "cpu": "qemu64", "memory": 1024, "pool": "x"}
MANAGERS = ("manager1", "manager2", "manager3")

pytestmark = pytest.mark.skipif(not has_vagrant(), reason="Vagrant is not one of this system's Ruby libraries")


@pytest.fixture
def lab(tmp_path: Path) -> Path:
    """The directory of a lab without a plan, with a fake `swarmdrill` command and its plan template."""
    nodes = [
        {"name": name, "role": "manager", "address": f"10.254.77.{octet}"}
        for octet, name in enumerate(MANAGERS, start=11)
    ]
    machine = {
        "image": "x",
        "run_arguments": ["--init"],
        "volume": "type=volume,destination=/var/lib/docker",
        **LIBVIRT_OPTIONS,
        "box": "x",
        "kernel": "x",
        "initrd": "x",
        "hardware_prefix": "52:54",
    }
    plan = {"id": "x", "provider": "PROVIDER", "network": "n", "subnet": "10.254.77.0/24", "registry": False}
    (tmp_path / "pattern.json").write_text(json.dumps({**plan, "machine": machine, "nodes": nodes}))
    (tmp_path / "id_ed25519.pub").write_text("ssh-ed25519 AAAAkey x\n")
    command = tmp_path / "swarmdrill"
    command.write_text(FAKE_PLAN_COMMAND)
    command.chmod(0o755)
    return tmp_path


def load_vagrantfile(
    lab: Path, *arguments: str, program: str = PRINT_PROVIDERS, **environment: str
) -> subprocess.CompletedProcess[str]:
    """Load the Vagrantfile as `vagrant ARGUMENTS` would, by running the Ruby code `program`."""
    inherited = {key: value for key, value in os.environ.items() if not key.startswith(("SWARMDRILL_", "VAGRANT_"))}
    return subprocess.run(
        ["ruby", "-e", program, str(ROOT), *arguments],
        capture_output=True,
        text=True,
        check=False,
        env={
            **inherited,
            **LARGE_HEAP,
            "SWARMDRILL_LAB": str(lab),
            "SWARMDRILL_EXECUTABLE": str(lab / "swarmdrill"),
            "VAGRANT_HOME": str(lab / "home"),
            "VAGRANT_DOTFILE_PATH": str(lab / "vagrant"),
            "LANG": "C.UTF-8",
            **environment,
        },
    )


def swarmdrill_calls(lab: Path) -> list[str]:
    """Return the logged calls of the fake `swarmdrill`."""
    return (lab / "calls").read_text().splitlines() if (lab / "calls").exists() else []


@pytest.mark.parametrize(
    ("arguments", "environment", "expected_call"),
    [
        (["up"], {}, "plan"),
        (["up", "--provider=libvirt"], {}, "plan --provider=libvirt"),
        (["up", "--provider", "libvirt"], {}, "plan --provider=libvirt"),
        (["up", "manager1"], {"VAGRANT_DEFAULT_PROVIDER": "libvirt"}, "plan --provider=libvirt"),
        (["up", "--provider=docker"], {"VAGRANT_DEFAULT_PROVIDER": "libvirt"}, "plan --provider=docker"),
    ],
    ids=lambda value: " ".join(value) if isinstance(value, list | dict) else value,
)
def test_up_plans_for_the_requested_provider(
    lab: Path, arguments: list[str], environment: dict[str, str], expected_call: str
) -> None:
    result = load_vagrantfile(lab, *arguments, **environment)
    assert swarmdrill_calls(lab) == [expected_call], result.stderr
    assert result.returncode == 0, result.stderr
    provider = "libvirt" if expected_call.endswith("=libvirt") else "docker"
    assert result.stdout.splitlines() == [f"{name} {provider}" for name in MANAGERS]


def test_status_does_not_create_a_plan(lab: Path) -> None:
    result = load_vagrantfile(lab, "status")
    assert result.returncode == 0
    # A machine without a provider would make Vagrant recommend VirtualBox.
    assert result.stdout.splitlines() == [f"{name} docker" for name in MANAGERS]
    assert swarmdrill_calls(lab) == []


def test_a_lab_is_planned_once_and_for_one_provider(lab: Path) -> None:
    for _ in range(2):
        assert load_vagrantfile(lab, "up").returncode == 0
    result = load_vagrantfile(lab, "up", "--provider=libvirt")
    assert result.returncode != 0
    assert "this lab is planned for docker, not for libvirt: run `swarmdrill down` first" in result.stderr
    assert swarmdrill_calls(lab) == ["plan"]


def test_an_unknown_provider_is_refused_by_the_harness(lab: Path) -> None:
    result = load_vagrantfile(lab, "up", "--provider=cloud")
    assert result.returncode != 0
    assert "--provider 'cloud': choose one of docker, libvirt" in result.stderr
    assert "Error" not in result.stderr


def test_booting_one_machine_keeps_the_ssh_files_of_the_others(lab: Path) -> None:
    """Booting a machine deletes its file in `ssh/`. `up` without a name boots all machines."""
    load_vagrantfile(lab, "up")
    (lab / "ssh").mkdir()
    for name in MANAGERS:
        (lab / "ssh" / name).touch()
    load_vagrantfile(lab, "up", "manager2")
    assert sorted(path.name for path in (lab / "ssh").iterdir()) == ["manager1", "manager3"]
    load_vagrantfile(lab, "up")
    assert list((lab / "ssh").iterdir()) == []


def test_changing_a_machines_engine_changes_its_image_and_keeps_its_volume(lab: Path) -> None:
    load_vagrantfile(lab, "up")
    manager1, manager2, manager3 = load_vagrantfile(lab, "status", program=PRINT_CONTAINERS).stdout.splitlines()
    # The plan's default image is called "x".
    assert manager2 == (
        "manager2 x --init --mount source=swarmdrill-x-manager2,type=volume,destination=/var/lib/docker "
        "--network n --ip 10.254.77.12"
    )
    plan = json.loads((lab / "lab.json").read_text())
    # `made_from` is a node's own image. manager2 gets one, and manager3 gets explicit nulls.
    _, manager2_plan, manager3_plan = plan["nodes"]
    manager2_plan |= {"engine": "28.5.2", "made_from": "node:28.5.2"}
    manager3_plan |= {"engine": None, "made_from": None}
    (lab / "lab.json").write_text(json.dumps(plan))
    after = load_vagrantfile(lab, "status", program=PRINT_CONTAINERS).stdout.splitlines()
    assert after == [manager1, manager2.replace(" x ", " node:28.5.2 "), manager3]


# The Ruby definition of a made-up plugin provider, "paper", whose only machine option is `sheet`. It puts that option
# and DOCKER_HOST in the image name, so that tests can read them.
PLUGIN_DEFINITION = """
module SwarmdrillMachines
  def self.went_away(_plan, _name) end

  def self.define(machine, plan, node, _key)
    machine.vm.provider(:docker) { |sheet, _| sheet.image = "#{plan['machine']['sheet']} #{ENV['DOCKER_HOST']}" }
  end
end
"""


def write_plan(lab: Path, **overrides: object) -> None:
    """Write a plan for three managers with these fields overridden."""
    load_vagrantfile(lab, "up")
    plan = json.loads((lab / "lab.json").read_text())
    (lab / "lab.json").write_text(json.dumps({**plan, **overrides}))


def test_plugin_provider_supplies_its_own_definition(lab: Path) -> None:
    """The plan names no Docker engine, so the user's DOCKER_HOST stays in effect."""
    (lab / "paper.rb").write_text(PLUGIN_DEFINITION)
    write_plan(lab, provider="paper", definition=str(lab / "paper.rb"), machine={"sheet": "A4"}, docker_host="")
    result = load_vagrantfile(lab, "status", program=PRINT_CONTAINERS, DOCKER_HOST="unix:///of-the-user.sock")
    assert result.stdout.splitlines() == [f"{name} A4 unix:///of-the-user.sock" for name in MANAGERS], result.stderr


@pytest.mark.parametrize("is_isolated", [True, False])
def test_only_isolated_nodes_send_lookups_to_the_firewall(lab: Path, is_isolated: bool) -> None:
    write_plan(lab, is_isolated=is_isolated)
    result = load_vagrantfile(lab, "status", program=PRINT_CONTAINERS)
    assert result.stdout.count("--dns 10.254.77.1") == (len(MANAGERS) if is_isolated else 0), result.stderr


def test_vagrant_uses_the_engine_in_the_plan(lab: Path) -> None:
    """The plan's `docker_host` overrides the user's DOCKER_HOST. The paper provider only makes the value visible."""
    (lab / "paper.rb").write_text(PLUGIN_DEFINITION)
    planned_engine = "unix:///made-on.sock"
    write_plan(
        lab, provider="paper", definition=str(lab / "paper.rb"), machine={"sheet": "A4"}, docker_host=planned_engine
    )
    result = load_vagrantfile(lab, "status", program=PRINT_CONTAINERS, DOCKER_HOST="unix:///of-the-user.sock")
    assert result.stdout.splitlines() == [f"{name} A4 {planned_engine}" for name in MANAGERS], result.stderr


def test_built_in_definition_is_resolved_relative_to_the_vagrantfile(lab: Path) -> None:
    write_plan(lab, definition="containers/machines.rb", docker_host="unix:///made-on.sock")
    result = load_vagrantfile(lab, "status")
    assert result.stdout.splitlines() == [f"{name} docker" for name in MANAGERS], result.stderr


# Connects to a port that accepts and hangs up, like Docker's proxy before sshd listens. Prints the leaked sockets.
CONNECT_REPEATEDLY = """
require "net/ssh"
server = TCPServer.new("127.0.0.1", 0)
Thread.new { loop { server.accept.close } }
GC.disable
5.times do
  Net::SSH.start("127.0.0.1", "root", port: server.addr[1], config: false)
rescue Net::SSH::Disconnect, SystemCallError
  next
end
puts ObjectSpace.each_object(Socket).count { |socket| !socket.closed? }
"""


def test_waiting_for_sshd_leaks_no_sockets(lab: Path) -> None:
    """An SSH login allows 1,024 open files, and one of ten parallel boots failed with "Too many open files"."""
    result = load_vagrantfile(lab, "up", program=PRINT_PROVIDERS + CONNECT_REPEATEDLY)
    assert result.stdout.splitlines()[-1] == "0", result.stderr
