"""No report of `certify` or `upgrade` has a password that is written in the drill file."""

import shlex
from pathlib import Path

import pytest

from fakes.simulator.commands.packages import Packages
from fakes.simulator.commands.probes import HttpProbes
from fakes.simulator.commands.project import WEB, simulated_project
from fakes.simulator.state_directory import SWARM
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.redaction import mask_output
from swarmdrill._internal.commands.certify.run import run_drill
from swarmdrill._internal.pipeline.context import DrillRequest
from swarmdrill._internal.request.compose_file import read_compose
from swarmdrill._internal.request.drill_file import Disaster, read_drill

PLANTED = "9Example"
STOP, START = {"run": "systemctl stop docker.socket docker"}, {"run": "systemctl start docker"}
STEPS = [
    {"run": f"PGPASSWORD=inline{PLANTED} true"},
    {"run": f"cat http://backup:url{PLANTED}@vault.invalid/?id=query{PLANTED}", "allow_failure": True},
    {"run": "true", "name": f"log in with token=name{PLANTED}", "stdin": f"input{PLANTED}"},
    {"run": f"sshpass -p named{PLANTED} scp", "name": "copy it off the node"},
]
DRILL = {
    "backup": [
        *STEPS,
        {"run": f"mysqldump -pdash{PLANTED}"},
        STOP,
        {"run": f"rm -rf /root/state && cp -a {SWARM} /root/state"},
        START,
    ],
    "restore": [STOP, {"run": f"rm -rf {SWARM} && cp -a /root/state {SWARM}"}, START],
    "probes": [{"http": f"http://{{node}}:8080/path{PLANTED}?id=probe{PLANTED}"}],
    "upgrade": {"before": STEPS},
}


@pytest.fixture
def project(fake_time, tmp_path):
    with simulated_project(fake_time, tmp_path) as project:
        HttpProbes(project.world)
        project.handlers.reply(r"PGPASSWORD=\S+ true|sshpass .*|mysqldump .*")
        project.write_stack({"web": WEB})
        project.write_drill(DRILL)
        yield project


@pytest.fixture
def events():
    events = []
    unsubscribe = trace.TRACE.subscribe(events.append)
    yield events
    unsubscribe()


def test_outcome_of_certify_has_no_password(project, events):
    stacks = {"app": read_compose(Path("compose.yaml"), {})}
    request = DrillRequest(read_drill(Path("drill.yaml")), stacks)
    outcome = run_drill(request, Disaster.STACK_REMOVED, project.cluster, project.cluster.client_machine)

    assert (outcome.verdict, outcome.tested_state) == ("restores", True)
    assert PLANTED not in repr(outcome) + repr(events)
    assert outcome.steps[0].line == "backup.0"


def test_reports_of_upgrade_have_no_password(project, events, capsys):
    Packages(project)
    assert project.run("upgrade", "--from=26.1.5", "--to=28.5.2", "--drill=drill.yaml") == 0

    texts = {file.name: file.read_text() for file in Path("reports").rglob("*") if file.is_file()}
    texts |= {"terminal": "".join(capsys.readouterr()), "events": repr(events)}
    assert [name for name, text in texts.items() if PLANTED in text] == []
    assert "PGPASSWORD=[redacted] true" in texts["upgrade.md"]
    assert "PGPASSWORD" not in texts["upgrade.json"] + texts["upgrade.html"]


@pytest.mark.parametrize(
    ("text", "masked"),
    [
        ("curl 'https://a/ping?id=1&sig=b%2F' -o x", "curl 'https://a/ping?id=[redacted]&sig=[redacted]' -o x"),
        ("curl $SERVER/ping?id=1; true", "curl $SERVER/ping?id=[redacted]; true"),
        ('Get "https://a/?bare": refused', 'Get "https://a/?[redacted]": refused'),
        (shlex.join(["wget", "http://a/?id='1'&b=2"]), "wget 'http://a/?id=[redacted]&b=[redacted]'"),
    ],
)
def test_values_of_a_query_are_masked(text, masked):
    assert mask_output(text) == masked
    assert mask_output(masked) == masked


@pytest.mark.parametrize("text", ["status=$?; ls dump-?.sql", "Is http://a/ up? Yes", "${NAME:?is missing}"])
def test_other_question_marks_are_unchanged(text):
    assert mask_output(text) == text
