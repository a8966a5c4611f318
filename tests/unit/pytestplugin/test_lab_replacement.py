"""`LabManager` replaces a lab that broke, or whose Docker version a scenario changed.

`take_back` returns the lab to the manager after a scenario. `log.calls` lists the stubbed lab operations, and
`log.errors[verb]` makes one raise. "check" tests that the machines are reachable, and "question" collects diagnostics.
A lab's name holds the process id (42) and a random token (c0ffee). Its shape is the settings that it was booted with.

`manager.cluster()` boots a lab if there is none. In `take_back`, `last` says that no scenario follows, and `following`
is the shape that the next one needs. A lab is reset only if it will be reused.
"""

from dataclasses import replace
from pathlib import Path

import pytest

from fakes.recorded_lab_manager import LabCallLog, create_lab_manager, install_recording_stubs, lab_settings
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken, MachineErrors
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.machines.plan import Node, Plan
from swarmdrill._internal.lab.swarm.logs import LogMark

LOG_START = LogMark({})  # where diagnostics would start reading the engines' logs; the stubs ignore it
SAME_SHAPE = lab_settings()
OTHER_SHAPE = replace(SAME_SHAPE, managers=5)


@pytest.fixture
def log(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> LabCallLog:
    """The record of lab operations, which are all replaced by stubs."""
    return install_recording_stubs(tmp_path, monkeypatch)


def create_plan(nodes: tuple[Node, ...]) -> Plan:
    """Return the plan of a lab whose nodes all run Docker 26.1.5."""
    return Plan(
        id="x",
        provider="docker",
        engine="26.1.5",
        network="n",
        subnet="10.213.7.0/24",
        registry=False,
        pace=1.0,
        machine={},
        nodes=nodes,
    )


class TestBrokenLab:
    @pytest.mark.parametrize(
        "problem",
        [
            LabBroken(message("manager2 cannot be reached")),
            MachineErrors({"manager2": LabBroken(message("gone")), "manager3": LabBroken(message("gone"))}),
            ConditionNotMet(message("timed out: every manager sees all nodes ready")),
            OSError("connection reset"),
        ],
        ids=["unreachable machine", "several machines", "timeout", "operating system error"],
    )
    def test_lab_that_cannot_be_reset_is_replaced(self, log: LabCallLog, problem: Exception) -> None:
        manager = create_lab_manager()
        manager.cluster()
        log.errors["reset"] = problem
        with pytest.raises(LabBroken) as broken:
            manager.take_back(failed=False, last=False, since=LOG_START)
        assert str(broken.value) == f"the lab could not be reset and was replaced: {problem}"
        assert broken.value.__cause__ is problem
        assert log.calls == [
            "boot run-42-c0ffee",
            "reset cluster1",
            "question cluster1",
            "close cluster1",
            "take down run-42-c0ffee",
        ]
        assert not log.labs[0].in_use()

        # The next scenario gets a new lab, which is reset as usual. The first five calls are those above.
        log.errors.clear()
        manager.cluster()
        assert log.calls[5:] == ["boot run-42-c0ffee-2"]
        manager.take_back(failed=False, last=False, since=LOG_START)
        assert log.calls[6:] == ["reset cluster2"]

    def test_lab_of_the_wrong_shape_for_the_next_scenario_is_checked_and_removed(self, log: LabCallLog) -> None:
        manager = create_lab_manager()
        manager.cluster()
        manager.take_back(failed=False, last=False, since=LOG_START, following=SAME_SHAPE)
        manager.take_back(failed=False, last=False, since=LOG_START, following=OTHER_SHAPE)
        assert log.calls == [
            "boot run-42-c0ffee",
            "reset cluster1",
            "check cluster1",
            "close cluster1",
            "take down run-42-c0ffee",
        ]

    def test_unreachable_machine_is_reported_even_if_the_lab_has_the_wrong_shape(self, log: LabCallLog) -> None:
        manager = create_lab_manager()
        manager.cluster()
        manager.take_back(failed=False, last=False, since=LOG_START, following=SAME_SHAPE)
        log.errors["check"] = LabBroken(message("manager2 cannot be reached"))
        with pytest.raises(LabBroken, match="manager2 cannot be reached"):
            manager.take_back(failed=False, last=False, since=LOG_START, following=OTHER_SHAPE)
        assert log.calls == [
            "boot run-42-c0ffee",
            "reset cluster1",
            "check cluster1",
            "question cluster1",
            "close cluster1",
            "take down run-42-c0ffee",
        ]

    def test_unreachable_machine_after_the_last_scenario_is_reported(self, log: LabCallLog) -> None:
        manager = create_lab_manager()
        manager.cluster()
        log.errors["check"] = LabBroken(message("manager2 cannot be reached"))
        with pytest.raises(LabBroken, match="manager2 cannot be reached"):
            manager.take_back(failed=False, last=True, since=LOG_START)
        assert log.calls[-1] == "take down run-42-c0ffee"

    def test_lab_that_fails_to_boot_is_removed_and_replaced(self, log: LabCallLog) -> None:
        manager = create_lab_manager(worker="gw0")
        log.errors["boot"] = LabBroken(message("vagrant up failed"))
        with pytest.raises(LabBroken, match="vagrant up failed"):
            manager.cluster()
        manager.close(force_removal=True)
        log.errors.clear()
        manager.cluster()
        assert log.calls == [
            "boot run-42-c0ffee-gw0",
            "show boot of run-42-c0ffee-gw0",
            "take down run-42-c0ffee-gw0",
            "boot run-42-c0ffee-gw0-2",
        ]

    def test_lock_is_released_even_if_removal_fails(self, log: LabCallLog) -> None:
        manager = create_lab_manager()
        manager.cluster()
        log.errors["take down"] = LabBroken(message("docker rm failed"))
        with pytest.raises(LabBroken, match="docker rm failed"):
            manager.close()
        assert not log.labs[0].in_use(), "another process can reap it"
        log.errors.clear()
        manager.cluster()
        assert log.calls[-1] == "boot run-42-c0ffee-2"


class TestChangedEngines:
    """A lab with a changed Docker version does not suit the next scenario, even if it is healthy."""

    def change_engine(self, log: LabCallLog) -> None:
        """Record in the lab's plan that manager2 went from Docker 26.1.5 to 28.5.2."""
        nodes = (Node("manager1", "manager", "10.213.7.11"), Node("manager2", "manager", "10.213.7.12"))
        log.labs[0].store_plan(create_plan(nodes))
        log.labs[0].plan_engine(["manager2"], "28.5.2", "node:28.5.2")

    def test_changed_lab_is_replaced_instead_of_reset(self, log: LabCallLog) -> None:
        manager = create_lab_manager()
        manager.cluster()
        self.change_engine(log)
        manager.take_back(failed=False, last=False, since=LOG_START)
        manager.cluster()
        assert log.calls == [
            "boot run-42-c0ffee",
            "close cluster1",
            "take down run-42-c0ffee",
            "boot run-42-c0ffee-2",
        ]
        assert not log.labs[0].in_use()

    def test_unchanged_lab_is_reset(self, log: LabCallLog) -> None:
        manager = create_lab_manager()
        manager.cluster()
        log.labs[0].store_plan(create_plan(nodes=(Node("manager1", "manager", "10.213.7.11"),)))
        manager.take_back(failed=False, last=False, since=LOG_START)
        assert log.calls == ["boot run-42-c0ffee", "reset cluster1"]

    def test_changed_lab_is_removed_normally_after_the_last_scenario(self, log: LabCallLog) -> None:
        manager = create_lab_manager()
        manager.cluster()
        self.change_engine(log)
        manager.take_back(failed=False, last=True, since=LOG_START)
        manager.close()
        assert log.calls == ["boot run-42-c0ffee", "check cluster1", "close cluster1", "take down run-42-c0ffee"]

    def test_keep_failed_keeps_a_changed_lab(self, log: LabCallLog) -> None:
        manager = create_lab_manager(keep="failed")
        manager.cluster()
        self.change_engine(log)
        manager.take_back(failed=True, last=False, since=LOG_START)
        assert log.calls == ["boot run-42-c0ffee", "close cluster1"]
        assert log.labs[0].is_kept
