"""`swarmdrill certify` with fake labs: disasters, assumptions, unproven data and the recorded observations."""

import json
import subprocess
import sys
from typing import NamedTuple

import pytest

from fakes import ROOT
from fakes.drilled.certified import write_drill
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.judge.reasons import DrillVerdict
from swarmdrill._internal.judge.recording import Recording
from swarmdrill._internal.pipeline.outcome import DrillOutcome

ASSUMPTION = "assumes that /srv/<b> is copied off manager1"
WITH_CUSTOM_DISASTER = "stack-removed, {name: table-dropped, service: web, run: drop}"


class Result(NamedTuple):
    """A command's exit status, and its stdout followed by its stderr."""

    status: int
    output: str


@pytest.fixture
def certify(tmp_path, monkeypatch, capsys):
    """A function that runs `certify` with labs that pass. `extra_yaml` is appended to drill.yaml.

    The drill is called "tar". Its labs report one assumption, and one volume whose restore they could not prove.
    """

    def passing_labs(arguments, plugins):
        """Replace `pytest.main`. The last plugin wraps the job, which has the request and collects the results."""
        job = plugins[-1]._plugin
        extra = {"assumptions": [ASSUMPTION], "unproven": ["volume db"], "recording": Recording(()).dump()}
        job.results += [DrillOutcome(each, DrillVerdict.RESTORES, **extra) for each in job.request.disasters]
        return 0

    def run(*options, disasters="stack-removed", extra_yaml=""):
        write_drill(tmp_path, disasters)
        with (tmp_path / "drill.yaml").open("a") as file:
            file.write(extra_yaml)
        return Result(main(["certify", *options]), "".join(capsys.readouterr()))

    monkeypatch.chdir(tmp_path)
    (tmp_path / "pytest.toml").write_text("[pytest]\n")  # stops the search for settings in parent directories
    monkeypatch.setattr(pytest, "main", passing_labs)
    return run


def read_certificate(directory):
    return json.loads((directory / "reports" / "certificate.json").read_bytes())


def test_assumptions_and_unproven_data_are_reported_with_the_verdict(certify, tmp_path):
    status, output = certify()
    assert status == ExitStatus.GOOD
    assert "✓ tar: restores (data not proven: volume db)\n" in output
    assert f"\n  Note  {ASSUMPTION}\n" in output
    assert read_certificate(tmp_path)["assumptions"] == [ASSUMPTION]
    assert read_certificate(tmp_path)["unproven"] == ["volume db"]
    header = (tmp_path / "reports" / "certificate.html").read_text().partition("</header>")[0]
    assert "data not proven: volume db" in header
    assert "assumes that /srv/&lt;b&gt; is copied off" in header


@pytest.mark.parametrize(
    ("options", "extra_yaml", "strict"),
    [
        pytest.param((), "", False, id="default"),
        pytest.param(("--strict",), "", True, id="option"),
        pytest.param((), "strict: true", True, id="drill file"),
    ],
)
def test_strict_comes_from_the_option_or_the_drill(certify, tmp_path, options, extra_yaml, strict):
    certify(*options, extra_yaml=extra_yaml)
    assert read_certificate(tmp_path)["strict"] is strict


def test_custom_disaster_is_selected_and_stored_by_name(certify, tmp_path):
    assert certify("--disaster=table-dropped", disasters=WITH_CUSTOM_DISASTER).status == ExitStatus.GOOD
    assert [each["disaster"] for each in read_certificate(tmp_path)["disasters"]] == ["table-dropped"]


def test_removing_a_custom_disaster_after_a_pass_fails(certify):
    assert certify("--disaster=table-dropped", disasters=WITH_CUSTOM_DISASTER).status == ExitStatus.GOOD
    assert certify(disasters=WITH_CUSTOM_DISASTER).status == ExitStatus.GOOD
    # The drill file now lacks table-dropped, which the last passing certificate covered.
    status, output = certify()
    assert status == ExitStatus.FAILED
    assert "last passing certificate: table-dropped" in output


@pytest.mark.parametrize(
    ("disasters", "extra_yaml", "problem"),
    [
        pytest.param("worker-lost", "lab: {workers: 0}", "worker-lost needs a worker", id="no worker to lose"),
        pytest.param("disk-lost", "", "or write your own", id="unknown disaster"),
        pytest.param("{name: stack-removed, run: a}", "", "is a built-in disaster", id="built-in name"),
        pytest.param("{name: 'Drop it', run: a}", "", "lowercase letters", id="invalid name"),
        pytest.param("{run: a}, {run: b}", "", "duplicate", id="duplicate"),  # both get the default name
        pytest.param("{name: a, steps: []}", "", "steps", id="no steps"),
        pytest.param("{run: a, service: db}", "", "The stacks do not use db", id="unknown service"),
        pytest.param("{run: a, on: worker7}", "", "the lab has no worker7", id="unknown node"),
        pytest.param("{name: one-manager-lost, on: manager4}", "", "the lab has no manager4", id="unknown victim"),
        pytest.param("{name: one-manager-lost, on: worker1}", "", "destroys one manager", id="victim is a worker"),
        pytest.param("{name: worker-lost, on: manager1}", "", "on: worker1}", id="victim is a manager"),
        pytest.param("{name: one-manager-lost, on: leader}", "", "on: manager1}", id="victim is a role"),
        pytest.param("{name: one-manager-lost, on: [manager1]}", "", "on: manager1}", id="list of victims"),
        pytest.param("{name: quorum-lost, on: manager1}", "", "can name a machine", id="disaster without a victim"),
        pytest.param("{name: one-manger-lost, on: manager1}", "", "disaster one-manager-lost?", id="misspelt"),
        pytest.param(
            "one-manager-lost, {name: one-manager-lost, on: manager1}", "", "a second drill file", id="two victims"
        ),
        pytest.param(
            "stack-removed",
            "judge: {accept: [service/dump replicas]}",
            "There is no service dump",
            id="accept: unknown service",
        ),
        pytest.param(
            "stack-removed", "judge: {accept: [service/web replica]}", "replica is no field", id="accept: unknown field"
        ),
        pytest.param(
            "stack-removed", "judge: {accept: [service/web]}", "expected an object and a field", id="accept: no field"
        ),
    ],
)
def test_mistakes_are_refused_without_a_lab(certify, disasters, extra_yaml, problem):
    status, output = certify("--check", disasters=disasters, extra_yaml=extra_yaml)
    assert status == ExitStatus.BAD_REQUEST, output
    assert problem in output
    assert "drill.yaml:" in output


def test_certificate_identifies_its_observations(certify, tmp_path, capsys):
    certify()
    assert main(["verify-certificate"]) == ExitStatus.GOOD
    assert "observations.json is from this run" in capsys.readouterr().out
    # Other observations are pointed out, but leave the certificate valid.
    (tmp_path / "reports" / "observations.json").write_text("[]\n")
    assert main(["verify-certificate"]) == ExitStatus.GOOD
    assert "is from another run" in capsys.readouterr().out


def test_refused_run_leaves_no_earlier_observations(certify, tmp_path):
    certify()
    assert certify(disasters="disk-lost").status == ExitStatus.BAD_REQUEST  # there is no such disaster
    assert not (tmp_path / "reports" / "observations.json").exists()


def test_another_programs_observations_are_kept(certify, tmp_path):
    (tmp_path / "reports").mkdir()
    # Swarmdrill did not write this file, so `certify` refuses to run rather than overwrite it.
    (tmp_path / "reports" / "observations.json").write_text('[{"bird": "wren"}]')
    assert certify().status == ExitStatus.BAD_REQUEST
    assert "wren" in (tmp_path / "reports" / "observations.json").read_text()


# The real command and pytest session, with fake labs in which every deployment raises the error named in argv[1].
CERTIFY_WITH_FAILING_DEPLOYMENT = """
import sys
from unittest.mock import MagicMock

import fakes.drilled.hooks  # replaces the host check and the HTML report
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.commands.certify import run
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.observe import diagnostics
from swarmdrill._internal.execution import network
from swarmdrill._internal.execution.provisioning import StackRefused
from swarmdrill._internal.pytestplugin.lab_manager import LabManager

def boot(*_, **options):
    with open("boots", "a") as file:
        file.write("boot\\n")
    cluster = MagicMock(machines=())
    cluster.__class__ = Cluster
    return cluster

def deploy(*_, **options):
    raise globals()[sys.argv[1]](message("the stack does not start"))

LabManager.cluster = boot
run.run_drill = deploy
network.describe_blocked_connections = lambda *_: []
diagnostics.collect_diagnostics = lambda *_: None
sys.exit(main(["certify", "--side-by-side=0"]))
"""


@pytest.mark.session
@pytest.mark.parametrize(("error", "boots"), [("StackRefused", 1), ("UsageProblem", 3)])
def test_only_a_stack_that_docker_refuses_skips_the_remaining_labs(tmp_path, monkeypatch, error, boots):
    """Another deployment error, such as a slow lab, may not recur, so each disaster still gets its lab."""
    (tmp_path / "pytest.toml").write_text("[pytest]\n")
    write_drill(tmp_path, "stack-removed, swarm-left, all-managers-lost")
    monkeypatch.setenv("PYTHONPATH", str(ROOT / "tests"), prepend=":")
    command = [sys.executable, "-c", CERTIFY_WITH_FAILING_DEPLOYMENT, error]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=120, check=False)
    assert result.returncode == ExitStatus.BAD_REQUEST, result.stdout + result.stderr
    assert result.stderr.endswith("swarmdrill: the stack does not start\n")
    assert (tmp_path / "boots").read_text().count("boot") == boots
    assert not (tmp_path / "reports" / "certificate.json").exists()
