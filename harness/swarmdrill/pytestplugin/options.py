"""The options of `swarmdrill` in pytest: a long name that nobody else has, and the short one where nobody else took it.

Pytest asks plugins for their options before it loads any conftest.py, and ends where two name the same. So the options
are added when the first conftest files are loaded, after whatever those and other plugins have. A deeper conftest.py
is loaded later still, so a short name is added only where the command line uses it.
"""

import argparse
from collections.abc import Generator, Iterator, Sequence
from itertools import pairwise
from pathlib import Path
from typing import Any

import pytest

from swarmdrill.base.languages import localized
from swarmdrill.base.messages import said
from swarmdrill.base.settings import OPTIONS
from swarmdrill.pytestplugin.collecting import projects

SCENARIO = "swarmdrill_scenario"
# By this ini key `swarmdrill drill` says where what it hands on is from: `swarmdrill_keep=SWARMDRILL_KEEP`.
_ORIGINS = "swarmdrill_origins"
# What `swarmdrill certify` hands on to the scenario of a user's own procedure.
DRILL_FILE, AS_HOST = "swarmdrill_drill_file", "swarmdrill_publish_as_host"
DRILLED = {
    DRILL_FILE: "the user's drill",
    AS_HOST: "publish ports only on the node that runs the task",
}
SCENARIO_NAMES = ("--scenario", "--swarmdrill-scenario")
_SHORT_NAMES = {SCENARIO: SCENARIO_NAMES[0], **{each.dest: each.flag for each in OPTIONS}}
# The names that a value may follow as a word of its own.
_WITH_VALUE = frozenset(
    (*SCENARIO_NAMES, *(name for each in OPTIONS if not each.is_flag for name in (each.flag, each.long_flag)))
)


def pytest_addoption(parser: pytest.Parser, pluginmanager: pytest.PytestPluginManager) -> None:
    """The ini keys; the options too, where it is a conftest.py that loads this plugin: then nobody asks again."""
    for option in OPTIONS:
        parser.addini(option.ini, help=localized(option.help), default=None)
    for name, meaning in DRILLED.items():
        parser.addini(name, help=f"for `swarmdrill certify`: {meaning}", default="")
    parser.addini(projects.CONFTEST, help="for `swarmdrill drill`: the project's conftest.py", default="")
    parser.addini("swarmdrill_command", help="for `swarmdrill export`: the command that repeats the run", default="")
    parser.addini(_ORIGINS, help="for `swarmdrill drill`: option names to use in error messages", type="args")
    if any(name.endswith("conftest.py") for name, _ in pluginmanager.list_name_plugin()):
        _add(parser, unused=set())


@pytest.hookimpl(wrapper=True)
def pytest_load_initial_conftests(
    early_config: pytest.Config, parser: pytest.Parser, args: list[str]
) -> Generator[None, Any, Any]:
    """Add the options after those of the conftest files that are there; the command line is parsed next."""
    _take_values_out_of_paths(early_config, args)
    try:
        return (yield)
    finally:
        _add(parser, unused=_unused(args))


def _unused(args: Sequence[str]) -> set[str]:
    """The short names that the command line does not have. The help shows all of them, and `@FILE` may have any."""
    if any(word in ("-h", "--help") or word.startswith("@") for word in args):
        return set()
    return set(_SHORT_NAMES.values()) - {word.partition("=")[0] for word in args}


def _add(parser: pytest.Parser, *, unused: set[str]) -> None:
    """All options, in one group."""
    group = parser.getgroup("swarmdrill", localized(said("the lab that scenarios run on")))
    taken = _taken(parser).keys() | unused
    for option in OPTIONS:
        names = [name for name in (option.flag, option.long_flag) if name not in taken]
        if option.is_flag:
            group.addoption(*names, dest=option.dest, action=_StoreTrue, default=None, help=localized(option.help))
        else:
            group.addoption(
                *names, dest=option.dest, action=_Store, metavar=option.name.upper(), help=localized(option.described())
            )
    group.addoption(
        *(name for name in SCENARIO_NAMES if name not in taken),
        dest=SCENARIO,
        metavar="ID",
        action=_Append,
        default=[],
        help=localized(
            said(
                "run only the scenario with this ID (restore-one) or one of its cases ('restore-one[leader]'); may "
                "be repeated"
            )
        ),
    )


class _Named(argparse.Action):
    """Keeps beside the value the name that it was given by: swarmdrill's options have two."""

    def __call__(
        self, parser: argparse.ArgumentParser, namespace: argparse.Namespace, values: Any, typed: str | None = None
    ) -> None:
        super().__call__(parser, namespace, values, typed)
        setattr(namespace, _typed(self.dest), typed)


class _Store(_Named, argparse._StoreAction): ...


class _StoreTrue(_Named, argparse._StoreTrueAction): ...


class _Append(_Named, argparse._AppendAction): ...


def _typed(dest: str) -> str:
    return f"{dest}_typed"


def handed_on(config: pytest.Config) -> dict[str, str]:
    """The origin of each option that a `swarmdrill` command has decided for this session, by the option's `dest`."""
    return dict(each.split("=", 1) for each in config.getini(_ORIGINS))


def flag_of(config: pytest.Config, dest: str) -> str:
    """The option as its user says it: by the name that was typed, else by the first that is swarmdrill's."""
    short = _SHORT_NAMES[dest]
    name = short if _taken(config._parser).get(short, dest) == dest else f"--{dest.replace('_', '-')}"
    typed: str | None = getattr(config.option, _typed(dest), None)
    return handed_on(config).get(dest) or typed or name


def _taken(parser: pytest.Parser) -> dict[str, str]:
    """The `dest` of every option, by each of its names. Pytest 8 notices a name twice only when it parses."""
    groups = [*parser._groups, parser._anonymous]
    return {name: option.dest for group in groups for option in group.options for name in option.names()}


def _take_values_out_of_paths(config: pytest.Config, args: Sequence[str]) -> None:
    """Let pytest look for conftest files where it would if it knew the options by now.

    It takes `26.1.5` in `--engine 26.1.5` for a path. One that there is may be one: the option may be another's flag.
    """
    if not (values := list(_values(args))):
        return
    places = config.known_args_namespace.file_or_dir
    left = list(places)
    for value in values:
        if value in left:
            left.remove(value)
    there = [value for value in values if value in places and Path(config.invocation_params.dir, value).exists()]
    if there and not left:
        left = config.getini("testpaths") or [str(config.invocation_params.dir)]
    places[:] = [*left, *there]


def _values(args: Sequence[str]) -> Iterator[str]:
    """The words that follow one of the options."""
    for name, value in pairwise(args):
        if name in _WITH_VALUE and not value.startswith("-"):
            yield value
