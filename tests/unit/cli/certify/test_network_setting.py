"""A drill's lab is isolated unless the `network` setting opens it, and a provider that cannot isolate refuses."""

from pathlib import Path

import pytest
import yaml

from swarmdrill._internal.base.errors import ExitStatus, LabBroken
from swarmdrill._internal.base.messages import quoted
from swarmdrill._internal.cli import launcher
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.request.stacks.images import ImageSources

DEFAULT_UPGRADE = ["upgrade", "--from=26.1.5", "--to=28.5.2"]
UPGRADE = [*DEFAULT_UPGRADE, "--stack=stack.yml"]


@pytest.fixture(autouse=True)
def labs(tmp_path, monkeypatch):
    """The job and the settings of each lab that would have booted."""
    monkeypatch.chdir(tmp_path)
    Path("pytest.toml").write_text("[pytest]\n")
    Path("stack.yml").write_text("services: {web: {image: nginx, ports: [{target: 80, published: 80, mode: host}]}}")
    write_drill()
    started = []

    def run_job(job, _scenario, settings, *_, **__):
        started.append((job, settings))
        raise LabBroken(quoted("no lab"))

    monkeypatch.setattr(launcher, "run_job", run_job)
    return started


def write_drill(**lab):
    drill = {"version": 2, "stack": "stack.yml", "lab": lab, "backup": [{"run": "x"}], "restore": [{"run": "y"}]}
    Path("drill.yaml").write_text(yaml.safe_dump(drill))


def is_isolated(labs):
    """Return whether the one lab is isolated. Its settings and its drill must agree on that."""
    ((job, settings),) = labs
    assert job.request.drill.spec.lab.is_isolated is settings.is_isolated
    return settings.is_isolated


@pytest.mark.parametrize("command", [["certify"], UPGRADE])
@pytest.mark.parametrize(("flags", "expected"), [([], True), (["--registry"], True), (["--network=open"], False)])
def test_only_the_network_option_opens_a_lab(command, flags, expected, labs, monkeypatch):
    monkeypatch.setattr(ImageSources, "is_on_host", lambda *_: True)
    main([*command, *flags])
    assert is_isolated(labs) is expected


@pytest.mark.parametrize(
    ("command", "in_drill", "variable", "in_ini", "expected"),
    [
        (["certify"], "open", "", "", False),
        (["certify"], None, "open", "", False),
        (["certify"], None, "", "open", False),
        (["certify"], "isolated", "open", "", True),
        (["certify", "--network=isolated"], "open", "", "", True),
        (UPGRADE, None, "open", "", False),
        ([*UPGRADE, "--isolate"], None, "open", "", True),
    ],
)
def test_the_setting_has_the_usual_sources(command, in_drill, variable, in_ini, expected, labs, monkeypatch):
    write_drill(network=in_drill)
    monkeypatch.setenv("SWARMDRILL_NETWORK", variable)
    Path("pytest.toml").write_text(f'[pytest]\nswarmdrill_network = "{in_ini}"\n')
    main(command)
    assert is_isolated(labs) is expected


def test_a_misspelt_value_opens_nothing(labs, capsys):
    assert main(["certify", "--network=Open"]) == ExitStatus.BAD_REQUEST
    assert "choose one of isolated, open" in capsys.readouterr().err
    assert not labs


@pytest.mark.parametrize("command", [["certify"], UPGRADE])
def test_a_provider_that_cannot_isolate_refuses_and_names_the_setting(command, labs, capsys):
    assert main([*command, "--provider=virtualbox"]) == ExitStatus.BAD_REQUEST
    assert "--network=open" in capsys.readouterr().err
    assert not labs
    main([*command, "--provider=virtualbox", "--network=open"])
    assert not is_isolated(labs)


def test_the_built_in_upgrade_runs_on_a_provider_that_cannot_isolate(labs):
    main([*DEFAULT_UPGRADE, "--provider=virtualbox"])
    ((job, _),) = labs
    assert not job.needs_isolation
