"""`upgrade.packages` and --from say which packages production has, and so which builds the lab uses."""

from pathlib import Path

import pytest
import yaml

from swarmdrill._internal.cli.main import main

STEPS = {"steps": [{"run": "true"}]}
DOCKERS, DEBIANS = "Docker's own build", "Debian's build"


@pytest.fixture
def plan(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("pytest.toml").write_text("[pytest]\n")
    Path("compose.yaml").write_text(
        "services: {web: {image: nginx, ports: [{target: 80, published: 80, mode: host}]}}\n"
    )

    def run(upgrade, before, after):
        drill = {"version": 2, "stack": "compose.yaml", "probes": [{"http": "http://{node}/"}], "upgrade": upgrade}
        Path("drill.yaml").write_text(yaml.safe_dump(drill))
        return main(["upgrade", "--plan", "--drill=drill.yaml", f"--from={before}", f"--to={after}"])

    return run


@pytest.mark.parametrize(
    ("upgrade", "before", "after", "builds"),
    [
        (STEPS | {"packages": "docker-ce"}, "26.1.5", "28", [DOCKERS, DOCKERS]),
        (STEPS | {"packages": "docker.io"}, "26.1.5", "28.5.2", [DEBIANS, DEBIANS]),
        (STEPS | {"packages": "docker.io"}, "26.1.5", "28.5.2+docker", [DEBIANS, DOCKERS]),
        (STEPS, "26.1.5+docker", "28.5.2", [DOCKERS, DOCKERS]),
        (STEPS, "5:26.1.5-1~ubuntu.24.04~noble", "28.5.2", [DOCKERS, DOCKERS]),
        (STEPS, "27.5.1", "28.5.2", [DOCKERS, DOCKERS]),
        (STEPS, "26.1.5+dfsg1", "28.5.2", [DEBIANS, DEBIANS]),
        ({"packages": "docker-ce"}, "26.1.5", "28.5.2", [DOCKERS, DOCKERS]),
        ({"reboot": True}, "26.1.5", "28.5.2", [DEBIANS, DEBIANS]),
    ],
)
def test_builds_are_those_of_production(plan, capsys, upgrade, before, after, builds):
    assert plan(upgrade, before, after) == 0
    last_lines = capsys.readouterr().out.splitlines()[-2:]
    assert [line.split(": ")[1].partition(" (")[0] for line in last_lines] == builds


@pytest.mark.parametrize("after", ["28.5.2", "28.5.2+docker"])
@pytest.mark.parametrize("key", ["steps", "rollback"])
def test_own_installation_needs_productions_packages(plan, capsys, key, after):
    assert plan({key: STEPS["steps"]}, "26.1.5", after) == 2
    assert "  packages: docker-ce\n  packages: docker.io" in capsys.readouterr().err


@pytest.mark.parametrize(("packages", "before"), [("docker.io", "26.1.5+docker"), ("docker-ce", "26.1.5+dfsg1")])
def test_version_must_not_contradict_the_packages(plan, capsys, packages, before):
    assert plan(STEPS | {"packages": packages}, before, "28.5.2") == 2
    assert f"Production has {packages}, but --from={before}" in capsys.readouterr().err
