"""Define the options that several commands share, such as the language and the lab settings, and their records."""

import argparse
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, fields
from pathlib import Path
from typing import Any, Self

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.languages import LANGUAGE_VARIABLE, LANGUAGES, resolve_language
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import OPTIONS
from swarmdrill._internal.cli.help_page import translating_argparse
from swarmdrill._internal.cli.option_types import add_flag

DEFAULT_SERVE_PORT = 8000
# The settings on a command line, by name and not yet validated. A flag has the value True.
GivenSettings = Mapping[str, str | bool]


@dataclass(frozen=True, kw_only=True)
class Options:
    """What every command is given. A subclass beside a command's flags adds a field for each of them.

    Args:
        is_lang_requested: whether `lang` was asked for, instead of being the locale's.
        command_line: the words after `swarmdrill`, without `--lang` and `command`.
        command: the words after `--`, as in `swarmdrill ssh manager1 -- ls`.
        rest: the arguments that swarmdrill does not know, which `scenarios` passes on to pytest.
    """

    lang: str
    is_lang_requested: bool
    command_line: Sequence[str]
    command: Sequence[str]
    rest: Sequence[str]
    given_settings: GivenSettings

    @classmethod
    def from_parsed(cls, parsed: Mapping[str, Any]) -> Self:
        """Build the record from the parsed values, which are named like its fields or like settings."""
        given = {option.name: parsed[option.name] for option in OPTIONS if parsed.get(option.name) is not None}
        values = {**parsed, "given_settings": given}
        return cls(**{field.name: values[field.name] for field in fields(cls)})


@dataclass(frozen=True, kw_only=True)
class EngineOptions(Options):
    """The options of a command that accepts a custom engine."""

    engine_from: str | None
    base: str | None

    @property
    def names_engine(self) -> bool:
        """Whether `--engine` or `--engine-from` is given."""
        return bool(self.given_settings.get("engine") or self.engine_from)


@dataclass(frozen=True, kw_only=True)
class JobOptions(EngineOptions):
    """The options that `certify`, `upgrade` and `verify` share."""

    verbose: bool
    json: bool
    quiet: bool
    key: Path | None


@dataclass(frozen=True, kw_only=True)
class ServeOptions(Options):
    """The options of a command whose view can be served to browsers."""

    serve: int | None
    served: bool


def list_given_flags(**values: object) -> list[str]:
    """Return the flag of each option that has a value: `http_port=[80]` gives `--http-port`."""
    return [f"--{name.replace('_', '-')}" for name, value in values.items() if value]


def add_language_option(parser: argparse.ArgumentParser) -> None:
    help_text = message(
        "output language: {languages:,} (default: {variable}, then the locale)",
        languages=LANGUAGES,
        variable=LANGUAGE_VARIABLE,
    )
    parser.add_argument("--lang", help=help_text)


def extract_language_option(argv: Sequence[str]) -> tuple[str, list[str]]:
    """Extract `--lang` from anywhere before `--`; return the language and the other arguments. Raises UsageProblem.

    It is parsed first, because the help and the errors about other arguments are translated.
    """
    end = argv.index("--") if "--" in argv else len(argv)
    try:
        # Otherwise argparse searches the host for its own catalogues.
        with translating_argparse():
            parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False, exit_on_error=False)
            add_language_option(parser)
            parsed, others = parser.parse_known_args(argv[:end])
    except argparse.ArgumentError:
        raise UsageProblem(message("--lang: choose {languages:,}", languages=LANGUAGES)) from None
    return resolve_language(parsed.lang), [*others, *argv[end:]]


def add_lab_options(
    parser: argparse.ArgumentParser,
    *,
    accepts_custom_engine: bool,
    shown_in_help: Collection[str] | None = None,
    shows_custom_engine: bool = True,
) -> None:
    """Add an option for every lab setting; the help lists those in `shown_in_help`, by default all.

    With `accepts_custom_engine`, for a command that boots a lab, also add `--engine-from` and `--base`.
    """

    def help_for(setting: str, text: str) -> str:
        return text if shown_in_help is None or setting in shown_in_help else argparse.SUPPRESS

    group = parser.add_argument_group(message("settings"))
    for option in OPTIONS:
        if option.is_flag:
            group.add_argument(option.flag, action="store_true", default=None, help=help_for(option.name, option.help))
        else:
            group.add_argument(option.flag, metavar=option.name.upper(), help=help_for(option.name, option.full_help()))
    if accepts_custom_engine:
        group = parser.add_argument_group(message("custom engine"))
        engine_help = message(
            "take the engine from a directory of .deb files, or from a directory or archive of static binaries"
        )
        base_help = message("build the nodes from a Debian image (debian:13) instead of with mmdebstrap")
        options = (("--engine-from", "PATH", help_for("engine", engine_help)), ("--base", "IMAGE", base_help))
        for flag, metavar, text in options:
            group.add_argument(flag, metavar=metavar, help=text if shows_custom_engine else argparse.SUPPRESS)


def add_verbose_option(parser: argparse.ArgumentParser) -> None:
    """Add `-v` to a command that runs its labs through the launcher."""
    parser.add_argument("-v", "--verbose", action="store_true", help=message("show pytest's output, with tracebacks"))


def add_quiet_option(parser: argparse.ArgumentParser) -> None:
    help_text = message("show no progress; print only warnings and the final summary")
    parser.add_argument("-q", "--quiet", action="store_true", help=help_text)


def add_output_options(parser: argparse.ArgumentParser) -> None:
    add_flag(parser, "--json", message("print only the result, as JSON"))
    add_quiet_option(parser)
    add_flag(parser, "--show-names", message("print the names of lost files and keys even in a log, such as CI's"))


def add_serve_options(parser: argparse.ArgumentParser) -> None:
    """Add `--serve`, and the hidden `--served` with which it restarts the command for each browser."""
    help_text = message("serve the view to browsers on this computer (port {port})", port=DEFAULT_SERVE_PORT)
    parser.add_argument("--serve", metavar="PORT", type=int, nargs="?", const=DEFAULT_SERVE_PORT, help=help_text)
    add_flag(parser, "--served", argparse.SUPPRESS)
