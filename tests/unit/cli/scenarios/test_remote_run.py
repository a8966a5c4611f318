"""Drills on remote hosts, with real pytest-xdist workers behind a fake `ssh` whose hosts are local directories.

The controller is the local pytest. `-k` selects from the scenarios in fakes/reporting/hosts.py. Some harm their host:

    host-goes        kills it, on the first attempt only
    host-goes-later  fails, and kills it in teardown
    afterwards       reaches a verdict, and kills it in teardown
    vanishes         kills it right after refuting a claim
    goes-last        kills it once another scenario has finished
    disk-fills       fills its disk, while "lasts" is a scenario that is still running by then
    disk-fills-late  reaches a verdict, and fills its disk

Others do no harm: "all-well" passes, "refuted" refutes its claim, and the lab of "no-lab" breaks.
`-k` matches substrings, so "well" selects "all-well", and "host-goes and not later" only the first of the table.
`hosts.run_scenarios` returns the exit status and output of a drill. By default it uses the two hosts alpha and beta.
"""

import re
from pathlib import Path

import pytest

from fakes.reporting.hosts import Hosts
from swarmdrill._internal.base.errors import ExitStatus

pytestmark = pytest.mark.session
# `holds` selects the variant of a scenario in which its claim holds, or the one in which it is refuted.
FOR_HELD_AND_REFUTED_CLAIM = pytest.mark.parametrize(
    ("holds", "exit_status", "outcome"), [(True, ExitStatus.GOOD, "passed"), (False, ExitStatus.FAILED, "failed")]
)


@pytest.fixture
def hosts(project: Path) -> Hosts:
    return Hosts(project)


def statuses_by_scenario(hosts: Hosts) -> dict[str, str]:
    """Return each scenario's status in the results that the controller stored."""
    return {each["name"]: each["status"] for each in hosts.stored_run()["scenarios"]}


def test_results_and_reports_return_to_the_controller(hosts: Hosts) -> None:
    status, output = hosts.run_scenarios("-k", "well or no-lab", "-v")
    # "all-well" passes, but the lab of "no-lab" breaks.
    assert status == ExitStatus.LAB_BROKE, output
    assert "Vagrant" not in output, "the controller must not need Vagrant"
    stored = hosts.stored_run()
    assert {each["name"]: each["status"] for each in stored["scenarios"]} == {"all-well": "passed", "no-lab": "broken"}
    assert stored["run"]["parallel"] == 4  # two workers on each of two hosts
    assert sorted(stored["run"]["hosts"]) == ["alpha", "beta"]
    assert stored["run"]["host"]["system"] == "Odd 1", "the system of the fake hosts, not the controller's"
    reports = hosts.project / "reports"
    assert len(list(reports.glob("allure-results/*-result.json"))) == 2
    # Any worker may have run the scenario. Each host has two, numbered in the order in which the hosts were named.
    verdict_line = re.search(r"^(\S+) +D1 held", output, re.MULTILINE)
    assert verdict_line is not None, output
    worker = verdict_line[1]
    assert worker in ("gw0@alpha", "gw1@alpha", "gw2@beta", "gw3@beta")
    worker_id, _host = worker.split("@")
    assert "All is well" in (reports / f"transcript-{worker_id}.txt").read_text(encoding="utf-8")


def test_scenario_of_a_lost_host_is_rerun_and_counted_once(hosts: Hosts) -> None:
    """ "host-goes" kills its host on the first attempt, and passes on the other host."""
    status, output = hosts.run_scenarios("-k", "well or host-goes and not later")
    assert status == ExitStatus.GOOD, output
    assert "was lost; its unfinished scenarios will be restarted on other hosts" in output
    assert sorted(each["name"] for each in hosts.stored_run()["scenarios"]) == ["all-well", "host-goes"]
    assert hosts.junit_cases() == ["test_going", "test_well"]  # JUnit names the scenarios' test functions


def test_host_with_a_full_disk_gets_no_more_scenarios(hosts: Hosts) -> None:
    """Otherwise it would break one scenario after another, faster than the other hosts run them."""
    status, output = hosts.run_scenarios("-k", "well or disk-fills and not late")
    assert status == ExitStatus.GOOD, output
    assert "cannot continue: /proc has 0.0 GB free" in output
    assert statuses_by_scenario(hosts) == {
        "all-well": "passed",
        "disk-fills": "passed",
    }
    assert hosts.junit_cases() == ["test_filling", "test_well"]


@pytest.mark.nightly
def test_other_workers_finish_their_scenarios_when_the_hosts_disk_fills(hosts: Hosts) -> None:
    """With no other host left, the scenario of the worker that quit is not run."""
    status, output = hosts.run_scenarios("-k", "lasts or disk-fills and not late", hosts=("alpha",))
    assert status == ExitStatus.LAB_BROKE, output
    assert "1 scenarios did not run" in output
    assert statuses_by_scenario(hosts) == {"lasts": "passed"}


@FOR_HELD_AND_REFUTED_CLAIM
@pytest.mark.nightly
def test_only_a_failing_verdict_survives_a_full_disk(
    hosts: Hosts, holds: bool, exit_status: ExitStatus, outcome: str
) -> None:
    """A refuted claim is kept as a failure. A scenario whose claim held is run again, and then passes."""
    status, output = hosts.run_scenarios("-k", f"disk-fills-late and {holds}")
    assert status == exit_status, output
    assert [each["status"] for each in hosts.stored_run()["scenarios"]] == [outcome], output
    was_restarted = bool(re.search(r"restarting .*\[True\]", output))
    assert was_restarted == holds, output
    assert "cannot continue" in output, output


@pytest.mark.nightly
def test_finished_scenario_of_a_lost_host_is_not_rerun(hosts: Hosts) -> None:
    """Otherwise a refuted claim could disappear with its host."""
    # "later" selects "host-goes-later", which fails and then kills its host in teardown.
    status, output = hosts.run_scenarios("-k", "well or later")
    assert status == ExitStatus.FAILED, output
    assert statuses_by_scenario(hosts) == {"all-well": "passed", "host-goes-later": "failed"}
    assert "failed" in hosts.allure_statuses()


def test_refuted_but_unfinished_scenario_is_not_rerun(hosts: Hosts) -> None:
    """ "vanishes" refutes a claim and at once kills its host. A rerun could pass, and so hide the refutation."""
    status, output = hosts.run_scenarios("-k", "vanishes")
    assert status == ExitStatus.FAILED, output
    (record,) = hosts.stored_run()["scenarios"]
    assert record["status"] == "failed"
    assert [each["outcome"] for each in record["verdicts"]] == ["refuted"]
    dropped_hosts = list(hosts.stored_run()["run"]["given_up"])
    assert dropped_hosts == [record["host"]]
    assert hosts.allure_statuses() == ["failed"]
    assert hosts.junit_cases() == ["test_vanishing"]


@FOR_HELD_AND_REFUTED_CLAIM
@pytest.mark.nightly
def test_verdict_counts_if_the_host_is_lost_during_teardown(
    hosts: Hosts, holds: bool, exit_status: ExitStatus, outcome: str
) -> None:
    status, output = hosts.run_scenarios("-k", f"afterwards and {holds}")
    assert status == exit_status, output
    assert [each["status"] for each in hosts.stored_run()["scenarios"]] == [outcome], output
    assert hosts.allure_statuses() == [outcome]
    assert len(hosts.junit_cases()) == 1


@pytest.mark.nightly
def test_host_lost_during_preparation_is_dropped(hosts: Hosts) -> None:
    # Once the host has been prepared (the file `ready` exists), ssh fails.
    hosts.add_login_command("beta", "[ ! -e ready ] || exit 255")
    status, output = hosts.run_scenarios("-k", "well")
    assert status == ExitStatus.GOOD, output
    assert "host beta was dropped" in output, output


def test_login_banner_is_not_mistaken_for_another_version(hosts: Hosts) -> None:
    hosts.add_login_command("beta", "printf Welcome")
    _status, output = hosts.run_scenarios(hosts=("beta",))
    assert "host beta: its shell prints 'Welcome'" in output


@pytest.mark.nightly
def test_losing_an_idle_host_keeps_all_results(hosts: Hosts) -> None:
    """The host's workers have already exited when the host is lost."""
    status, output = hosts.run_scenarios("-k", "refuted or host-goes and not later")
    assert status == ExitStatus.FAILED, output
    assert statuses_by_scenario(hosts) == {
        "refuted": "failed",
        "host-goes": "passed",
    }


@pytest.mark.nightly
def test_local_profile_selects_the_remote_scenarios(hosts: Hosts) -> None:
    (hosts.project / "weekly.toml").write_text("[scenarios]\nall-well = 2\n", encoding="utf-8")
    # The profile requires two trials of all-well. The drill runs only one, so it does not meet the profile.
    status, output = hosts.run_scenarios("--profile=weekly.toml")
    assert status == ExitStatus.BAD_REQUEST, output
    assert "all-well" in output, "only one of the two required trials ran"
    assert [each["name"] for each in hosts.stored_run()["scenarios"]] == ["all-well"]


def test_losing_every_host_is_a_broken_lab(hosts: Hosts) -> None:
    status, output = hosts.run_scenarios("-k", "host-goes and not later", hosts=("alpha",))
    assert status == ExitStatus.LAB_BROKE, output
    assert "every host is gone" in output


@pytest.mark.nightly
def test_results_are_kept_after_every_host_is_lost(hosts: Hosts) -> None:
    """ "goes-last" kills the only host once "refuted" has finished. That failure outranks the lost host."""
    status, output = hosts.run_scenarios("-k", "refuted or goes-last", hosts=("alpha",))
    assert status == ExitStatus.FAILED, output
    assert [each["name"] for each in hosts.stored_run()["scenarios"]] == ["refuted"]


def test_project_procedure_is_rejected_for_remote_hosts(hosts: Hosts) -> None:
    """The project defines its own backup procedure in a local conftest.py, which remote hosts cannot use."""
    (hosts.project / "conftest.py").write_text("def procedure(): ...")
    status, output = hosts.run_scenarios()
    assert status == ExitStatus.BAD_REQUEST, output
    assert "which remote hosts cannot use" in output, output


@pytest.mark.parametrize(
    ("arguments", "status", "expected"),
    [
        (["--host=nobody"], ExitStatus.LAB_BROKE, "host nobody: ssh: Could not resolve hostname nobody"),
        (["--host=alpha", "--host=x@alpha"], ExitStatus.BAD_REQUEST, "duplicate host alpha"),
        (["--host=alpha", "--reuse"], ExitStatus.BAD_REQUEST, "--reuse cannot be used with remote hosts"),
        (["--host=alpha", "-n4"], ExitStatus.BAD_REQUEST, "-n4 cannot be used with remote hosts"),
        (["--host=-oProxyCommand=x"], ExitStatus.BAD_REQUEST, "invalid host"),
        (["--host=gw0"], ExitStatus.BAD_REQUEST, "host name gw0 is reserved"),  # xdist's name for a worker
        (["--host=alpha", "-k", "nothing"], ExitStatus.BAD_REQUEST, "no tests ran"),
        (["--host=alpha", "--scenario=all-well", "--scenario=all-wel"], ExitStatus.BAD_REQUEST, "all-wel"),
        (["--hosts=no.toml"], ExitStatus.BAD_REQUEST, "there is no such file"),
    ],
)
def test_invalid_request_ends_with_one_error_line(
    hosts: Hosts, arguments: list[str], status: int, expected: str
) -> None:
    actual_status, output = hosts.run_scenarios(*arguments, hosts=())
    assert actual_status == status, output
    assert expected in output.strip().splitlines()[-1]
