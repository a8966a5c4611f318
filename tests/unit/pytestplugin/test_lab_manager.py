"""`LabManager` boots, resets, keeps and reuses labs. The fakes only record their calls.

`take_back` returns the lab to the manager after a scenario. `log.calls` lists the calls, and `log.errors[verb]` makes
one raise. "check" tests that the machines are reachable. A lab's name holds the process id (42) and a random token
(c0ffee). Clusters are numbered in the order in which they are opened.
"""

from pathlib import Path

import pytest

from fakes.recorded_lab_manager import LabCallLog, create_lab_manager, install_recording_stubs
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.swarm.logs import LogMark

LOG_START = LogMark({})  # where diagnostics would start reading the engines' logs; the stubs ignore it


@pytest.fixture
def log(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> LabCallLog:
    """The record of lab operations, which are all replaced by stubs."""
    return install_recording_stubs(tmp_path, monkeypatch)


def create_kept_lab(tmp_path: Path) -> Lab:
    """Create the lab that `swarmdrill up` would leave for --reuse."""
    lab = Lab(tmp_path / "labs" / "default")
    lab.directory.mkdir(parents=True)
    lab.plan_file.write_text(
        '{"id": "x", "provider": "docker", "engine": "26.1.5", "network": "n", "subnet": "s", "registry": false,'
        ' "pace": 1, "machine": {"image": "i", "run_arguments": []}, "nodes": []}'
    )
    lab.keep()
    return lab


class TestOneLab:
    def test_lab_is_booted_once_reset_between_scenarios_and_removed_at_the_end(self, log: LabCallLog) -> None:
        manager = create_lab_manager()
        assert log.calls == [], "nothing is booted before it is needed"
        first = manager.cluster()
        manager.take_back(failed=False, last=False, since=LOG_START)
        assert manager.cluster() is first
        manager.take_back(failed=False, last=True, since=LOG_START)
        manager.close()
        assert log.calls == [
            "boot run-42-c0ffee",
            "reset cluster1",  # after the first scenario
            "check cluster1",  # after the last one, which needs no reset
            "close cluster1",
            "take down run-42-c0ffee",
        ]
        assert not log.labs[0].in_use()

    def test_after_the_last_scenario_nothing_is_reset(self, log: LabCallLog) -> None:
        manager = create_lab_manager()
        manager.cluster()
        manager.take_back(failed=True, last=True, since=LOG_START)
        assert log.calls == ["boot run-42-c0ffee", "check cluster1"]

    def test_each_worker_has_a_lab_of_its_own(self, log: LabCallLog) -> None:
        create_lab_manager(worker="gw1").cluster()
        assert log.labs[0].directory.name == "run-42-c0ffee-gw1"

    def test_closing_without_a_lab_does_nothing(self, log: LabCallLog) -> None:
        manager = create_lab_manager()
        manager.close()
        manager.take_back(failed=False, last=True, since=LOG_START)
        assert log.calls == []

    def test_closing_twice_takes_down_once(self, log: LabCallLog) -> None:
        manager = create_lab_manager()
        manager.cluster()
        manager.close()
        manager.close()
        assert log.calls.count("take down run-42-c0ffee") == 1


class TestKeep:
    """`--keep` says when a lab is left running for the user: "never" (the default), "failed" or "always"."""

    def test_keep_failed_keeps_a_failed_lab_without_a_reset(self, log: LabCallLog) -> None:
        manager = create_lab_manager(keep="failed")
        manager.cluster()
        manager.take_back(failed=True, last=False, since=LOG_START)
        assert log.calls == ["boot run-42-c0ffee", "close cluster1"]
        assert log.labs[0].is_kept
        assert not log.labs[0].in_use()
        # The next scenario gets a second lab. Nothing fails there, so it is removed.
        manager.cluster()
        manager.close()
        assert log.calls[2:] == ["boot run-42-c0ffee-2", "close cluster2", "take down run-42-c0ffee-2"]
        assert not log.labs[1].is_kept

    def test_keep_failed_removes_a_passed_lab(self, log: LabCallLog) -> None:
        manager = create_lab_manager(keep="failed")
        manager.cluster()
        manager.take_back(failed=False, last=True, since=LOG_START)
        manager.close()
        assert log.calls[-1] == "take down run-42-c0ffee"
        assert not log.labs[0].is_kept

    def test_failed_lab_is_removed_if_keep_is_never(self, log: LabCallLog) -> None:
        manager = create_lab_manager()
        manager.cluster()
        manager.take_back(failed=True, last=False, since=LOG_START)
        manager.close()
        assert log.calls == ["boot run-42-c0ffee", "reset cluster1", "close cluster1", "take down run-42-c0ffee"]

    def test_keep_always_keeps_the_last_lab(self, log: LabCallLog) -> None:
        manager = create_lab_manager(keep="always")
        manager.cluster()
        manager.take_back(failed=False, last=True, since=LOG_START)
        manager.close()
        assert log.calls == ["boot run-42-c0ffee", "check cluster1", "close cluster1"]
        assert log.labs[0].is_kept

    def test_keep_always_removes_a_broken_lab(self, log: LabCallLog) -> None:
        manager = create_lab_manager(keep="always")
        manager.cluster()
        log.errors["reset"] = LabBroken(message("gone"))
        with pytest.raises(LabBroken):
            manager.take_back(failed=False, last=False, since=LOG_START)
        assert log.calls[-1] == "take down run-42-c0ffee"


class TestReuse:
    """`--reuse` borrows the running lab "default" instead of booting one."""

    @pytest.mark.parametrize("keep", ["never", "failed", "always"])
    @pytest.mark.parametrize("failed", [True, False])
    def test_reused_lab_is_reset_first_and_never_removed(
        self, log: LabCallLog, tmp_path: Path, keep: str, failed: bool
    ) -> None:
        create_kept_lab(tmp_path)
        manager = create_lab_manager(reuse=True, keep=keep)
        manager.cluster()
        assert log.calls == ["use default", "reset cluster1"]
        manager.take_back(failed=failed, last=True, since=LOG_START)
        manager.close()
        assert not [call for call in log.calls if call.startswith(("take down", "boot"))]
        assert log.labs[0].is_kept
        assert not log.labs[0].in_use()

    def test_reused_lab_is_not_removed_when_broken(self, log: LabCallLog, tmp_path: Path) -> None:
        create_kept_lab(tmp_path)
        manager = create_lab_manager(reuse=True)
        manager.cluster()
        log.errors["reset"] = LabBroken(message("gone"))
        with pytest.raises(LabBroken):
            manager.take_back(failed=False, last=False, since=LOG_START)
        assert not [call for call in log.calls if call.startswith("take down")]

    def test_lab_held_by_another_process_is_rejected_and_untouched(self, log: LabCallLog, tmp_path: Path) -> None:
        lab = create_kept_lab(tmp_path)
        manager = create_lab_manager(reuse=True)
        with lab.lock():
            with pytest.raises(UsageProblem, match="in use by process 42"):
                manager.cluster()
            manager.close()
        assert log.calls == []
