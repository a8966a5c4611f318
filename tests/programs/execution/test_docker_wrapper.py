"""The wrapper hands each deployment to the host, and passes everything else to the real client unchanged."""

import json
import shlex
import subprocess
import sys
import time
from pathlib import Path

import pytest

from swarmdrill._internal.execution import docker_wrapper

# It logs its arguments, and the text of each Compose file.
CLIENT = """
import json, sys
files = [word.partition("=")[2] for word in sys.argv if word.startswith("--compose-file=")]
texts = [sys.stdin.read() if file == "-" else open(file).read() for file in files]
print(json.dumps(sys.argv[1:]), file=open("calls", "a"))
print(*texts, sep="+", end="")
sys.exit(7 if "invalid" in texts else 0)
"""


@pytest.fixture(autouse=True)
def installed(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("a.yml").write_text("a")
    Path("b.yml").write_text("b")
    script = Path(docker_wrapper.__file__).with_name("docker-wrapper").read_text()
    script = script.replace("@REAL@", "./client").replace("@SUPPLIES_IMAGES@", "yes").replace("/dev/shm", str(tmp_path))
    client = f'#!/bin/sh\nexec {shlex.join([sys.executable, "-c", CLIENT])} "$@"\n'  # a #! line can have no space
    for name, text in (("client", client), ("docker", script)):
        Path(name).write_text(text)
        Path(name).chmod(0o755)


def run(line, answer=lambda text: f"adapted {text}"):
    """Return the exit status, the output, the questions and the client's last call."""
    questions = []
    with subprocess.Popen(["bash", "-c", line], stdout=subprocess.PIPE, text=True) as process:
        while process.poll() is None:
            for question in Path().glob("swarmdrill-docker.*/question"):
                name, text = question.read_text().strip(), question.with_name("text").read_text()
                question.unlink()
                questions.append((name, text))
                question.with_name("reply").write_text(answer(text))
                question.with_name("reply").rename(question.with_name("answer"))
            time.sleep(0.01)
        output = process.stdout.read()
    assert not [*Path().glob("swarmdrill-docker.*")]
    call = json.loads(Path("calls").read_text().splitlines()[-1])
    return process.returncode, output, questions, [word for word in call if "swarmdrill-docker." not in word]


@pytest.mark.parametrize(
    ("line", "text", "call"),
    [
        ("./docker stack deploy -c a.yml app", "a", "stack deploy app"),
        ("./docker stack up app -ca.yml --compose-file b.yml --prune", "a+b", "stack deploy --prune app"),
        ("./docker stack deploy -qc=a.yml --detach=false app", "a", "stack deploy -q --detach=false app"),
        ("printf piped | ./docker stack deploy --compose-file=- app", "piped", "stack deploy app"),
        ("./docker stack deploy -c <(printf rendered) app", "rendered", "stack deploy app"),
        (
            "./docker -D -c stack -H ssh://m stack deploy --resolve-image never -c a.yml app",
            "a",
            "-D -c stack -H ssh://m stack deploy --resolve-image never app",
        ),
    ],
)
def test_deployment_is_adapted_and_keeps_its_options(line, text, call):
    assert run(line) == (0, f"adapted {text}", [("app", text)], call.split())


@pytest.mark.parametrize(
    "arguments",
    ["", "--version", "stack ls", "stack deploy --help", "stack deploy app", "exec web docker stack deploy -c a.yml x"],
)
def test_other_commands_run_unchanged(arguments):
    assert run(f"./docker {arguments}") == (0, "", [], arguments.split())


def test_command_that_may_name_an_image_waits_for_it():
    assert run("./docker run --rm app:1") == (0, "", [("", "run\0--rm\0app:1\0")], ["run", "--rm", "app:1"])


def test_invalid_stack_keeps_the_exit_status():
    assert run("printf invalid | ./docker stack deploy -c - app")[::2] == (7, [])


def test_refused_stack_is_not_deployed():
    status, _, _, call = run("./docker stack deploy -c a.yml app", answer=lambda _: "")
    assert (status, call[:2]) == (1, ["stack", "config"])
