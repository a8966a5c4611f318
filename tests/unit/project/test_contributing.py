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
CALLED = re.compile(r"`((?:make|swarmdrill|pre-commit|pytest|tox|\.venv/bin/[\w-]+)(?: [^`]*)?)`")


def commands_in_page(text: str) -> list[str]:
    """Return a page's commands, from prompt lines split at `&&` and from inline code."""
    lines = re.findall(r"^\$ ([^#\n]+)", text, re.MULTILINE)
    return [call.strip() for line in (*lines, *CALLED.findall(text)) for call in line.split("&&")]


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


def unknown_commands(text: str) -> list[str]:
    """Return the page's commands that don't exist."""
    targets = set(re.findall(r"^([a-z-]+(?: [a-z-]+)*):", MAKEFILE, re.MULTILINE))
    targets = {word for names in targets for word in names.split()}
    unknown = []
    for call in commands_in_page(text):
        program, *words = call.split()
        if program == "make":
            # Ignore variable assignments and options.
            requested_targets = [
                word for word in re.sub(r'\w+=("[^"]*"|\S*)', "", call).split()[1:] if not word.startswith("-")
            ]
            exists = set(requested_targets) <= targets
        else:
            name = program.removeprefix(".venv/bin/")
            is_in_venv = program.startswith(".venv/bin/") and is_installed(name)
            has_subcommand = name == "swarmdrill" and words and not words[0].startswith("-")
            exists = program in {*PREINSTALLED, "swarmdrill"} or is_in_venv
            exists = exists and (not has_subcommand or words[0] in SUBCOMMANDS)
        if not exists:
            unknown.append(call)
    return unknown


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
