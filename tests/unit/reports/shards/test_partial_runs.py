"""Tests for partial runs: `--shard`, `--profile`, and runs that skip everything or end early.

`drill` runs pytest on sample scenarios without a lab: "some" passes in two cases, and "left-out" is always skipped.
A profile is a file that says how often each scenario must run.
"""

from pathlib import Path

import pytest

from fakes.pytest_runs import drill
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.reports.results.names import trial_label
from swarmdrill._internal.reports.shards.merging import merge

pytestmark = pytest.mark.session
# Selects four trials: both cases of "some", twice each. The other sample scenarios fail on purpose.
PASSING_SCENARIOS = ("-k", "some", "--repeat=2")


def test_shards_together_run_every_scenario_once(tmp_path: Path) -> None:
    """Shard 1 runs serially, and shard 2 on two xdist workers. Both must compute the same plan."""
    partition_digests = []
    planned_labels = []
    for number, options in ((1, ()), (2, ("-n2",))):
        directory = tmp_path / str(number)
        directory.mkdir()
        session = drill(directory, f"--shard={number}/2", *PASSING_SCENARIOS, *options)
        assert session.status == 0, session.text
        (stored_run,) = session.stored_runs()
        shard = stored_run["run"]["shard"]
        labels_run = sorted(trial_label(each["name"], each["trial"]) for each in stored_run["scenarios"])
        assert labels_run == sorted(shard["planned"][number - 1])
        assert labels_run == sorted(stored_run["run"]["selected"])
        assert f"shard {number}/2: 2 of 4 scenarios; partition {shard['partition']}: 2, 2" in session.text
        partition_digests.append(shard["partition"])
        planned_labels.append([label for labels in shard["planned"] for label in labels])
    assert partition_digests[0] == partition_digests[1]
    assert planned_labels[0] == planned_labels[1]
    assert sorted(planned_labels[0]) == [
        trial_label(f"some[{name}]", trial) for name in ("follower", "leader") for trial in (1, 2)
    ]


@pytest.mark.parametrize("options", [(), ("-n2",)], ids=["serial", "workers"])
def test_more_shards_than_scenarios_are_refused(tmp_path: Path, options: tuple[str, ...]) -> None:
    session = drill(tmp_path, "--shard=2/5", *PASSING_SCENARIOS, *options)
    assert session.status == pytest.ExitCode.USAGE_ERROR
    assert "--shard 2/5: 4 scenarios can be split into at most 4 shards" in session.text
    assert "Traceback" not in session.text


def test_run_fails_if_every_scenario_was_skipped(tmp_path: Path) -> None:
    session = drill(tmp_path, "-k", "left")
    assert session.status == pytest.ExitCode.NO_TESTS_COLLECTED
    assert "nothing was drilled: every scenario was skipped" in session.text


def write_profile_and_get_option(directory: Path, text: str) -> str:
    (directory / "weekly.toml").write_text(f"[scenarios]\n{text}\n")
    return f"--profile={directory / 'weekly.toml'}"


def test_profile_selects_scenarios_and_is_stored(tmp_path: Path) -> None:
    session = drill(tmp_path, write_profile_and_get_option(tmp_path, "some = 2"))
    assert session.status == 0, session.text
    assert sorted(name for name, _trial in session.scenarios()) == ["some[follower]", "some[leader]"]
    assert session.stored_runs()[0]["run"]["profile"] == {"name": "weekly", "scenarios": {"some": 2}}


def test_run_fails_if_profile_count_is_not_met(tmp_path: Path) -> None:
    session = drill(tmp_path, write_profile_and_get_option(tmp_path, "some = 2\nleft-out = 1"), "-n2")
    assert session.status == pytest.ExitCode.NO_TESTS_COLLECTED
    assert "profile weekly: left-out ran 0 times; expected 1" in session.text


@pytest.mark.parametrize("options", [(), ("-n2",)], ids=["serial", "workers"])
@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("absent = 1", "scenario absent was not collected"),
        ("some = 0", "weekly.toml: scenarios.some: "),
        ("some", "weekly.toml: "),
    ],
    ids=["unknown scenario", "zero count", "invalid TOML"],
)
def test_invalid_profile_is_rejected(tmp_path: Path, options: tuple[str, ...], text: str, error: str) -> None:
    session = drill(tmp_path, write_profile_and_get_option(tmp_path, text), *options)
    assert session.status == pytest.ExitCode.USAGE_ERROR, session.text
    assert error in session.text
    assert "Traceback" not in session.text


def test_run_that_ends_early_fails_and_so_does_its_merge(tmp_path: Path) -> None:
    # This plugin ends the session after the first of the four trials.
    (tmp_path / "early.py").write_text(
        "def pytest_runtestloop(session):\n"
        "    return session.config.hook.pytest_runtest_protocol(item=session.items[0], nextitem=None)\n"
    )
    session = drill(tmp_path, *PASSING_SCENARIOS, "-p", "early")
    assert session.status == pytest.ExitCode.NO_TESTS_COLLECTED, session.text
    assert "3 selected scenarios did not run, starting with some[" in session.text
    merged = merge([session.reports])
    assert merged.status == ExitStatus.LAB_BROKE
    assert len(merged.missing_results) == 3
