"""The shell commands that inject faults on a machine: suspending a restore's `cp` halfway, deleting swarm files and
masking Docker. Also covers the commands of the basic file operations.
"""

import pytest

from fakes.cluster import FakeRemote, machine
from swarmdrill._internal.backup.backup import Backup
from swarmdrill._internal.lab.faults import engines
from swarmdrill._internal.lab.faults.directories import delete_certificate, delete_raft_log
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.lab.swarm import files
from swarmdrill._internal.lab.swarm.shell import CommandFailed
from swarmdrill._internal.scenario_support.suspended_copy import start_suspended_copy


def test_suspended_copy_records_and_checks_its_pid() -> None:
    # The script that suspends `cp` prints its process id.
    victim = machine("manager2", run=lambda _: CommandResult(exit_status=0, stdout="4711\n", stderr="", duration=0.0))
    copy = start_suspended_copy(victim, Backup("/backup", {}))
    copy.require_alive()
    assert copy.pid == 4711
    assert isinstance(victim.remote, FakeRemote)
    copy_command, pid_check = victim.remote.commands
    assert copy_command.startswith("setsid cp -r /backup /var/lib/docker/swarm ")
    assert pid_check == "ps -o args= -p 4711"


def test_copy_that_finished_before_the_suspension_raises() -> None:
    # The script fails if `cp` has already exited.
    victim = machine("manager2", run=lambda _: CommandResult(exit_status=1, stdout="4711\n", stderr="", duration=0.0))
    with pytest.raises(CommandFailed):
        start_suspended_copy(victim, Backup("/backup", {}))


@pytest.mark.parametrize(
    ("operation", "command"),
    [
        (delete_raft_log, "rm -r /var/lib/docker/swarm/raft"),
        (delete_certificate, "rm /var/lib/docker/swarm/certificates/swarm-node.crt"),
        (engines.mask_docker, "systemctl mask docker.service docker.socket && sync"),
        (engines.unmask_docker, "systemctl unmask docker.service docker.socket"),
        (lambda victim: files.copy(victim, "/a b", "/c"), "cp -a '/a b' /c"),
        (lambda victim: files.move(victim, "/a", "/b"), "mv /a /b"),
        (lambda victim: files.remove(victim, "/a"), "rm -rf /a"),
        (lambda victim: files.make_directory(victim, "/a"), "mkdir -p /a"),
    ],
    ids=["delete Raft log", "delete certificate", "mask", "unmask", "copy", "move", "remove", "make directory"],
)
def test_operation_runs_the_expected_command(operation, command: str) -> None:
    victim = machine("manager2")
    operation(victim)
    assert isinstance(victim.remote, FakeRemote)
    assert victim.remote.commands == [command]
