"""Every make target, subcommand and program that CONTRIBUTING.md mentions exists after `make setup`."""

import re
from importlib.metadata import entry_points, files

import pytest

from fakes import ROOT
from swarmdrill._internal.cli.main import SUBCOMMANDS

CONTRIBUTING = (ROOT / "CONTRIBUTING.md").read_text(encoding="utf-8")
MAKEFILE = (ROOT / "Makefile").read_text(encoding="utf-8")
LOCK = (ROOT / "requirements.lock").read_text(encoding="utf-8")
HOOKS = (ROOT / ".pre-commit-config.yaml").read_text(encoding="utf-8")
# Contributors already have these: git is a prerequisite, and cd is a shell builtin.
PREINSTALLED = {"git", "cd"}
INLINE_COMMAND = re.compile(r"`((?:make|swarmdrill|pre-commit|pytest|tox|\.venv/bin/[\w-]+)(?: [^`]*)?)`")


def commands_in_page(text: str) -> list[str]:
    """Return a page's commands, from prompt lines split at `&&` and from inline code."""
    lines = re.findall(r"^\$ ([^#\n]+)", text, re.MULTILINE)
    return [call.strip() for line in (*lines, *INLINE_COMMAND.findall(text)) for call in line.split("&&")]


def is_installed(program: str) -> bool:
    """Whether swarmdrill or a locked distribution provides the program."""
    pinned = {_normalize(name) for name in re.findall(r"^([\w.-]+)==", LOCK, re.MULTILINE)} | {"swarmdrill"}
    scripts = entry_points(group="console_scripts", name=program)
    if any(each.dist and _normalize(each.dist.name) in pinned for each in scripts):
        return True
    # A native program such as ruff is a file of its distribution, not an entry point.
    return _normalize(program) in pinned and any(path.match(f"bin/{program}") for path in files(program) or ())


def _normalize(name: str) -> str:
    return name.lower().replace("-", "_")


def make_targets_exist(command: str) -> bool:
    """Return whether the Makefile has every target of a `make` command. Assignments and options are ignored."""
    rules = re.findall(r"^([a-z-]+(?: [a-z-]+)*):", MAKEFILE, re.MULTILINE)
    defined = {target for rule in rules for target in rule.split()}
    without_assignments = re.sub(r'\w+=("[^"]*"|\S*)', "", command)
    _, *arguments = without_assignments.split()
    return {word for word in arguments if not word.startswith("-")} <= defined


def command_exists(command: str) -> bool:
    """Return whether the command's program exists, and also its make targets or its swarmdrill subcommand."""
    program, *arguments = command.split()
    if program == "make":
        return make_targets_exist(command)
    name = program.removeprefix(".venv/bin/")
    has_subcommand = name == "swarmdrill" and arguments and not arguments[0].startswith("-")
    if has_subcommand and arguments[0] not in SUBCOMMANDS:
        return False
    if program.startswith(".venv/bin/"):
        return is_installed(name)
    return program in {*PREINSTALLED, "swarmdrill"}


def unknown_commands(text: str) -> list[str]:
    return [command for command in commands_in_page(text) if not command_exists(command)]


def test_every_documented_command_exists() -> None:
    assert len(commands_in_page(CONTRIBUTING)) > 10
    assert ".venv/bin/pre-commit install" in commands_in_page(CONTRIBUTING)
    assert unknown_commands(CONTRIBUTING) == []


def test_every_pre_commit_command_exists() -> None:
    called = re.findall(r"^ +entry: (?:env \S+ )?(.*)$", HOOKS, re.MULTILINE)
    assert len(called) == 4
    assert unknown_commands("\n".join(f"$ {each}" for each in called)) == []


@pytest.mark.parametrize(
    "call", ["pre-commit install", ".venv/bin/black .", "make lint tpyes", "swarmdrill drll", ".venv/bin/swarmdrill u"]
)
def test_unknown_command_is_detected(call: str) -> None:
    assert unknown_commands(f"Then run `{call}`.") == [call]
    assert unknown_commands(f"```console\n$ cd x && {call}   # so\n```") == [call]
