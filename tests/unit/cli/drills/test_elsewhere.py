"""A drill on other hosts: real workers of pytest-xdist behind a pretended `ssh`, whose hosts are directories here."""

import json
import re
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest

from pretended import ROOT
from pretended.programs import script
from pretended.reported.command import drill
from swarmdrill.base.errors import ExitStatus

pytestmark = pytest.mark.session

SCENARIOS = """
import os, signal, time
from pathlib import Path
import pytest
from swarmdrill.base.errors import LabBroken
from swarmdrill.base.messages import said
from swarmdrill.observe.verdicts import expect
from swarmdrill.pytestplugin.markers import scenario

def end_this_host():
    once = Path(__file__).with_name("ended")
    if not once.exists():
        once.touch()
        os.kill(os.getppid(), signal.SIGKILL)
        time.sleep(60)

@scenario(id="all-well", title="All is well", claims=("D1",))
def test_well():
    expect(("D1",), said("it is back"), holds=True, observed=said("it is"))

@scenario(id="no-lab", title="The lab breaks")
def test_breaking():
    raise LabBroken(said("no route to manager2"))

@scenario(id="refuted", title="A claim is refuted", claims=("D1",))
def test_refuted():
    expect(("D1",), said("it is back"), holds=False, observed=said("it is not"))

@scenario(id="host-goes", title="Its host goes")
def test_going():
    end_this_host()

@scenario(id="goes-last", title="Its host goes when the controller has another result")
def test_going_last():
    reports = Path(__file__).parents[1] / "my project" / "reports" / "allure-results"
    while not list(reports.glob("*-result.json")):
        time.sleep(0.05)
    end_this_host()

@scenario(id="disk-fills", title="The disk of its host is full")
def test_filling():
    once = Path(__file__).with_name("ended")
    if not once.exists():
        once.touch()
        Path("full").touch()
        raise OSError(28, "No space left on device")

@scenario(id="lasts", title="It ends when the other worker has")
def test_lasting():
    while not Path("full").exists():
        time.sleep(0.05)
    time.sleep(2)

@scenario(id="disk-fills-late", title="The disk is full after a verdict", claims=("D1",))
def test_filling_late():
    expect(("D1",), said("it is back"), holds=True, observed=said("it is"))
    Path("full").touch()
    raise OSError(28, "No space left on device")

@scenario(id="host-goes-later", title="Its host goes when all is said", claims=("D1",))
def test_going_later(goes):
    expect(("D1",), said("it is back"), holds=False, observed=said("it is not"))

@pytest.fixture
def goes():
    yield
    end_this_host()
"""
PLACE = {
    "host": {"system": "Odd 1", "cores": 2, "memory_gib": 4.0, "kernel": "6", "engine": "26.1.5"},
    "client": {"path": "/usr/bin/docker", "version": "26.1.5"},
    "docker_host": "unix:///run/docker.sock",
    "versions": {"python": "3.11"},
    "nodes": {},
}
# Its last two words are the host and the command. What looks at labs says what a host would.
SSH = """
for word; do host=$command; command=$word; done
cd "{hosts}/$host" || {{ echo "ssh: Could not resolve hostname $host" >&2; exit 255; }}
case $command in *xdist.ready*) echo '{ready}'; exit;; esac
unset SWARMDRILL_STATE_DIR SWARMDRILL_CLAIMS
exec sh -c "$command"
"""
# What a Python there imports first.
CUSTOMIZED = """
from pathlib import Path
from swarmdrill.base import places
places.scenarios = lambda: Path({scenarios!r})
"""


class Hosts:
    """Two hosts, alpha and beta, on which this swarmdrill is."""

    def __init__(self, project: Path) -> None:
        self.project = project
        self.scenarios = project.parent / "scenarios"
        (self.scenarios / "test_it.py").write_text(SCENARIOS, encoding="utf-8")
        hosts, self._programs = project.parent / "hosts", project.parent / "programs"
        self._programs.mkdir()
        ready = json.dumps({"clusters": 2, "place": PLACE})
        script(self._programs / "ssh", SSH.format(hosts=hosts, ready=ready))
        script(self._programs / "vagrant", "exit 1")
        script(self._programs / "sh", 'exec /bin/sh "$@"')
        # Where an engine keeps everything: /proc is always full.
        script(self._programs / "docker", "if [ -e full ]; then echo /proc; else echo /nowhere; fi")
        customized = project.parent / "customized"
        customized.mkdir()
        (customized / "sitecustomize.py").write_text(CUSTOMIZED.format(scenarios=str(self.scenarios)))
        for name in ("alpha", "beta"):
            programs = hosts / name / "swarmdrill-host" / "venv" / "bin"
            programs.mkdir(parents=True)
            script(
                programs / "python",
                f"PYTHONPATH='{customized}:{ROOT}/harness' exec '{sys.executable}' \"$@\"",
            )

    def drill(self, *arguments: str, hosts: tuple[str, ...] = ("alpha", "beta")) -> "tuple[int, str]":
        named = [f"--host={name}" for name in hosts]
        done = drill(self.project, *named, *arguments, PATH=str(self._programs))
        return done.returncode, done.stdout

    def stored(self) -> Mapping[str, Any]:
        """The one result that the run kept."""
        (path,) = (self.project / "reports" / "results").iterdir()
        found: Mapping[str, Any] = json.loads(path.read_text(encoding="utf-8"))
        return found

    def cases(self) -> list[str]:
        """The test cases of the JUnit file."""
        tree = ElementTree.parse(self.project / "reports" / "junit" / "scenarios.xml")
        return sorted(str(case.get("name")) for case in tree.iter("testcase"))


@pytest.fixture
def hosts(project: Path) -> Hosts:
    return Hosts(project)


def test_what_hosts_find_comes_back(hosts: Hosts) -> None:
    status, text = hosts.drill("-k", "well or no-lab")
    assert status == ExitStatus.LAB_BROKE, text
    stored = hosts.stored()
    assert {each["name"]: each["status"] for each in stored["scenarios"]} == {"all-well": "passed", "no-lab": "broken"}
    assert (stored["run"]["parallel"], sorted(stored["run"]["hosts"])) == (4, ["alpha", "beta"])
    assert stored["run"]["host"]["system"] == "Odd 1"
    reports = hosts.project / "reports"
    assert len(list(reports.glob("allure-results/*-result.json"))) == 2
    # Whichever worker is ready first gets it. Each host has two, in the order in which the hosts were named.
    worker = re.search(r"^(\S+) +D1 held", text, re.MULTILINE)
    assert worker is not None, text
    assert worker[1] in ("gw0@alpha", "gw1@alpha", "gw2@beta", "gw3@beta")
    assert "All is well" in (reports / f"transcript-{worker[1].partition('@')[0]}.txt").read_text(encoding="utf-8")


def test_what_a_lost_host_was_at_begins_again_elsewhere_and_counts_once(hosts: Hosts) -> None:
    status, text = hosts.drill("-k", "well or host-goes and not later")
    assert status == ExitStatus.GOOD, text
    assert "is gone: what it was at begins again on others" in text
    assert sorted(each["name"] for each in hosts.stored()["scenarios"]) == ["all-well", "host-goes"]
    assert hosts.cases() == ["test_going", "test_well"]


def test_a_host_whose_disk_is_full_gets_nothing_more(hosts: Hosts) -> None:
    """It would break one scenario after another, faster than others drill them."""
    status, text = hosts.drill("-k", "well or disk-fills and not late")
    assert status == ExitStatus.GOOD, text
    assert "can drill no more: /proc has 0.0 GB free" in text
    assert {each["name"]: each["status"] for each in hosts.stored()["scenarios"]} == {
        "all-well": "passed",
        "disk-fills": "passed",
    }
    assert hosts.cases() == ["test_filling", "test_well"]


def test_the_other_workers_of_such_a_host_come_to_their_end(hosts: Hosts) -> None:
    """Where no other host is left, too; what the one that ended was at is missing then."""
    status, text = hosts.drill("-k", "lasts or disk-fills and not late", hosts=("alpha",))
    assert status == ExitStatus.LAB_BROKE, text
    assert "1 scenarios were not drilled" in text
    assert {each["name"]: each["status"] for each in hosts.stored()["scenarios"]} == {"lasts": "passed"}


def test_a_verdict_is_not_given_back_with_a_full_disk(hosts: Hosts) -> None:
    status, text = hosts.drill("-k", "disk-fills-late")
    assert status == ExitStatus.LAB_BROKE, text
    assert [each["status"] for each in hosts.stored()["scenarios"]] == ["broken"]


def test_what_had_its_outcome_does_not_begin_again(hosts: Hosts) -> None:
    """A refuted claim would go away with its host."""
    status, text = hosts.drill("-k", "well or later")
    assert status == ExitStatus.FAILED, text
    found = {each["name"]: each["status"] for each in hosts.stored()["scenarios"]}
    assert found == {"all-well": "passed", "host-goes-later": "failed"}


def test_a_host_that_goes_when_it_has_nothing_more_to_do_costs_nothing(hosts: Hosts) -> None:
    """Its workers have ended by then; what others found is kept."""
    status, text = hosts.drill("-k", "refuted or host-goes and not later")
    assert status == ExitStatus.FAILED, text
    assert {each["name"]: each["status"] for each in hosts.stored()["scenarios"]} == {
        "refuted": "failed",
        "host-goes": "passed",
    }


def test_a_profile_of_this_host_says_what_is_drilled_there(hosts: Hosts) -> None:
    (hosts.project / "weekly.toml").write_text("[scenarios]\nall-well = 2\n", encoding="utf-8")
    status, text = hosts.drill("--profile=weekly.toml")
    assert status == ExitStatus.BAD_REQUEST, text
    assert "all-well" in text, "one of two ran"
    assert [each["name"] for each in hosts.stored()["scenarios"]] == ["all-well"]


def test_without_any_host_the_lab_broke(hosts: Hosts) -> None:
    status, text = hosts.drill("-k", "host-goes and not later", hosts=("alpha",))
    assert status == ExitStatus.LAB_BROKE, text
    assert "every host is gone" in text


def test_what_was_found_before_every_host_was_gone_is_kept(hosts: Hosts) -> None:
    status, text = hosts.drill("-k", "refuted or goes-last", hosts=("alpha",))
    assert status == ExitStatus.FAILED, text
    assert [each["name"] for each in hosts.stored()["scenarios"]] == ["refuted"]


def test_a_procedure_of_the_project_is_not_left_out_in_silence(hosts: Hosts) -> None:
    (hosts.project / "conftest.py").write_text("def procedure(): ...")
    status, text = hosts.drill()
    assert (status, "which other hosts have not" in text) == (ExitStatus.BAD_REQUEST, True), text


@pytest.mark.parametrize(
    ("arguments", "status", "words"),
    [
        (["--host=nobody"], ExitStatus.LAB_BROKE, "host nobody: ssh: Could not resolve hostname nobody"),
        (["--host=alpha", "--host=x@alpha"], ExitStatus.BAD_REQUEST, "host alpha is named twice"),
        (["--host=alpha", "--reuse"], ExitStatus.BAD_REQUEST, "--reuse cannot be used with other hosts"),
        (["--host=alpha", "-n4"], ExitStatus.BAD_REQUEST, "-n4 cannot be used with other hosts"),
        (["--host=-oProxyCommand=x"], ExitStatus.BAD_REQUEST, "is no address of a host"),
        (["--host=gw0"], ExitStatus.BAD_REQUEST, "host gw0 is called as a worker is"),
        (["--host=alpha", "-k", "nothing"], ExitStatus.BAD_REQUEST, "no tests ran"),
        (["--hosts=no.toml"], ExitStatus.BAD_REQUEST, "there is no such file"),
    ],
)
def test_what_cannot_be_is_one_clear_line(hosts: Hosts, arguments: list[str], status: int, words: str) -> None:
    found, text = hosts.drill(*arguments, hosts=())
    assert found == status, text
    assert words in text.splitlines()[-1]
