"""Hot backups (taken while Docker runs) copy one manager after another, and read each copy before starting the next."""

from itertools import groupby

from fakes.cluster import cluster, machine
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.procedures.rolling import HotBackup


def test_each_hot_copy_is_read_before_the_next_starts() -> None:
    calls: list[str] = []

    def recording_machine(name: str) -> Machine:
        def run(line: str) -> CommandResult:
            calls.append(f"{name} copies" if line.startswith("cp -r") else f"{name} reads")
            stdout = "\n" if "digest-files" in line else ""  # an empty manifest
            return CommandResult(exit_status=0, stdout=stdout, stderr="", duration=0.0)

        return machine(name, run=run)

    backup = HotBackup("/hot").backup(cluster(recording_machine("manager1"), recording_machine("manager2")))
    calls_without_repeats = [call for call, _ in groupby(calls)]
    assert calls_without_repeats == ["manager1 copies", "manager1 reads", "manager2 copies", "manager2 reads"]
    assert backup.manifests == {"manager1": {}, "manager2": {}}
