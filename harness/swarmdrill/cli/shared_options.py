"""The options that commands share: the language, and those of a lab."""

import argparse
from collections.abc import Sequence

from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.languages import LANGUAGES, VARIABLE, chosen
from swarmdrill.base.messages import said
from swarmdrill.base.settings import OPTIONS
from swarmdrill.cli.help_page import argparse_translated


def add_language(parser: argparse.ArgumentParser) -> None:
    """`--lang`, which every command has."""
    parser.add_argument(
        "--lang",
        help=said(
            "the language: {languages:,} (default: {variable}, else the locale's)",
            languages=LANGUAGES,
            variable=VARIABLE,
        ),
    )


def take_language(words: Sequence[str]) -> tuple[str, list[str]]:
    """The language, wherever before a `--` it is named, and the other words. Raises UsageProblem.

    It is read first, since the help and every complaint about the other words are in it.
    """
    end = words.index("--") if "--" in words else len(words)
    try:
        # Else argparse looks for catalogues of its own on the host.
        with argparse_translated():
            parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False, exit_on_error=False)
            add_language(parser)
            parsed, others = parser.parse_known_args(words[:end])
    except argparse.ArgumentError:
        raise UsageProblem(said("--lang: choose {languages:,}", languages=LANGUAGES)) from None
    return chosen(parsed.lang), [*others, *words[end:]]


def add_lab(parser: argparse.ArgumentParser, *, boots: bool) -> None:
    """The settings of a lab; a command that `boots` one can take its engine from files."""
    group = parser.add_argument_group(said("lab"))
    for option in OPTIONS:
        if option.is_flag:
            group.add_argument(option.flag, action="store_true", default=None, help=option.help)
        else:
            group.add_argument(option.flag, metavar=option.name.upper(), help=option.described())
    if boots:
        group = parser.add_argument_group(said("an engine that is in no catalogue"))
        group.add_argument(
            "--engine-from",
            metavar="PATH",
            help=said(
                "take the engine from a directory of .deb files, or from a directory or archive of static binaries"
            ),
        )
        group.add_argument(
            "--base",
            metavar="IMAGE",
            help=said("build the machines from an image of Debian (debian:13), without mmdebstrap"),
        )


def add_verbose(parser: argparse.ArgumentParser) -> None:
    """Add `-v` to a command that runs its labs through the launcher."""
    parser.add_argument("-v", "--verbose", action="store_true", help=said("show pytest's output, with tracebacks"))
