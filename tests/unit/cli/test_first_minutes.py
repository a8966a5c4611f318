"""A new user's first commands and typos lead to the right command."""

import re
from pathlib import Path

import pytest

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.cli.main import main


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("pytest.toml").write_text("[pytest]\n")


def test_without_a_command_the_commands_are_listed(capsys):
    with pytest.raises(SystemExit, match="2"):
        main([])
    assert re.findall(r"(?m)^  ([a-z]+)  ", capsys.readouterr().err)[:3] == ["scenarios", "init", "certify"]


@pytest.mark.parametrize(("argv", "usage"), [(["help"], "COMMAND"), (["help", "init"], "init")])
def test_help_is_a_command(argv, usage, capsys):
    with pytest.raises(SystemExit, match="0"):
        main(argv)
    assert capsys.readouterr().out.startswith(f"usage: swarmdrill {usage}")


@pytest.mark.parametrize(("command", "hint"), [("certfy", "did you mean certify?"), ("certify", "`swarmdrill init`")])
def test_the_error_names_the_right_command(command, hint, capsys):
    assert main([command]) == ExitStatus.BAD_REQUEST
    assert hint in capsys.readouterr().err


@pytest.mark.parametrize(
    ("listed", "chosen", "hint"),
    [
        ("volume-lost", "volumes-lost", "did you mean volumes-lost?"),
        ("volumes-lost", "volume-lost", "did you mean volumes-lost?"),
        ("volumes-lost", "quorum-lost", "lists only volumes-lost"),
    ],
)
def test_a_wrong_disaster_gets_a_suggestion(listed, chosen, hint, capsys):
    Path("compose.yaml").write_text("services: {web: {image: nginx}}")
    steps = "backup: [{run: ls}]\nrestore: [{run: ls}]"
    Path("drill.yaml").write_text(f"version: 1\nstack: compose.yaml\n{steps}\ndisasters: [{listed}]")
    assert main(["certify", "--check", f"--disaster={chosen}"]) == ExitStatus.BAD_REQUEST
    assert hint in capsys.readouterr().err
