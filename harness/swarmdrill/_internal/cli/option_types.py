"""Add the common kinds of command-line arguments: flags, options with a value, repeatable options and paths."""

import argparse
from typing import Any

from swarmdrill._internal.base import locations

_Parser = argparse._ActionsContainer  # a parser, or a group of its arguments


def add_flag(parser: _Parser, name: str, help_text: str) -> None:
    parser.add_argument(name, action="store_true", help=help_text)


def add_option(parser: _Parser, name: str, metavar: str | None, help_text: str, **more: Any) -> None:
    parser.add_argument(name, metavar=metavar, help=help_text, **more)


def add_repeatable(parser: _Parser, name: str, metavar: str, help_text: str) -> None:
    add_option(parser, name, metavar, help_text, action="append", default=[])


def add_path(parser: _Parser, name: str, metavar: str | None, help_text: str, **more: Any) -> None:
    """Add an argument that is parsed as a path, with `~` expanded."""
    add_option(parser, name, metavar, help_text, type=locations.expand_home, **more)
