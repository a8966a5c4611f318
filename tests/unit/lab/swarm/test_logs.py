"""Reading the engines' logs from a saved position (`LogMark`)."""

import re
from dataclasses import dataclass

import pytest

from fakes import cluster as fake
from swarmdrill._internal.base.errors import LabBroken, MachineErrors
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.logs import LogMark


@dataclass
class Log:
    """A fake engine log that answers the shell commands for its size and content."""

    text: str = ""
    is_unreachable: bool = False

    def read(self, command: str) -> CommandResult:
        if self.is_unreachable:
            raise LabBroken(message("cannot be reached"))
        if command.endswith("wc -c"):
            return CommandResult(exit_status=0, stdout=f"{len(self.text)}\n", stderr="", duration=0.0)
        (first_byte,) = re.findall(r"tail -c \+(\d+)$", command)
        new_text = self.text[int(first_byte) - 1 :]  # tail counts from 1
        return CommandResult(exit_status=0, stdout=new_text, stderr="", duration=0.0)


@pytest.fixture
def logs() -> dict[str, Log]:
    return {"manager1": Log("started\n"), "manager2": Log("starting\n"), "worker1": Log()}


@pytest.fixture
def cluster(logs: dict[str, Log]) -> Cluster:
    return fake.cluster(*(fake.machine(name, run=log.read) for name, log in logs.items()))


def test_new_lines_are_read_from_every_machine(cluster: Cluster, logs: dict[str, Log]) -> None:
    mark = cluster.mark_logs()
    logs["manager1"].text += "leads\n"
    logs["worker1"].text += "joined\n"
    assert mark.read_all() == {"manager1": "leads\n", "manager2": "", "worker1": "joined\n"}


def test_mark_can_cover_a_subset_of_machines(cluster: Cluster, logs: dict[str, Log]) -> None:
    mark = cluster.mark_logs(cluster.managers)
    logs["manager2"].text += "leads\n"
    assert [machine.name for machine in mark.machines] == ["manager1", "manager2"]
    assert mark.read_all() == {"manager1": "", "manager2": "leads\n"}


def test_unmarked_machine_is_read_from_the_start(cluster: Cluster) -> None:
    workers_mark = cluster.mark_logs(cluster.workers)
    assert workers_mark.read_since(cluster.managers[0]) == "started\n"


def test_mark_survives_an_address_change(cluster: Cluster, logs: dict[str, Log]) -> None:
    mark = cluster.mark_logs()
    logs["manager1"].text += "moved\n"
    readdressed_cluster = cluster.with_addresses({"manager1": "10.213.0.111"})
    assert mark.read_since(readdressed_cluster.managers[0]) == "moved\n"


def test_merging_marks_keeps_the_second_marks_position(cluster: Cluster, logs: dict[str, Log]) -> None:
    manager1, manager2 = cluster.managers
    mark = cluster.mark_logs([manager1, manager2])
    logs["manager1"].text += "leads\n"
    merged = mark | cluster.mark_logs([manager1])
    assert merged.positions == {manager1: len("started\nleads\n"), manager2: len("starting\n")}
    assert (LogMark({}) | mark).positions == mark.positions


def test_all_unreachable_machines_are_reported(cluster: Cluster, logs: dict[str, Log]) -> None:
    mark = cluster.mark_logs()
    logs["manager1"].is_unreachable = logs["manager2"].is_unreachable = True
    with pytest.raises(MachineErrors, match=r"manager1: cannot be reached; manager2: cannot"):
        mark.read_all()
