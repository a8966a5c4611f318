"""Define the command-line options of the commands that work on results."""

import argparse
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.cli.option_types import add_flag, add_option, add_path
from swarmdrill._internal.cli.shared_options import Options


@dataclass(frozen=True, kw_only=True)
class HistoryOptions(Options):
    results: Sequence[Path] | None
    last: int
    out: Path | None


def add_history_arguments(parser: argparse.ArgumentParser) -> None:
    results_help = message("directory of stored runs; may be repeated (default: results/ in the reports directory)")
    add_path(parser, "--results", "DIR", results_help, action="append")
    add_option(parser, "--last", "N", message("number of recent runs to show (default 30)"), type=int, default=30)
    add_path(parser, "--out", "DIR", message("output directory (default: history/ in the reports directory)"))


@dataclass(frozen=True, kw_only=True)
class ExportOptions(Options):
    all: bool
    out: Path | None


def add_export_arguments(parser: argparse.ArgumentParser) -> None:
    add_flag(parser, "--all", message("include scenarios that passed"))
    add_path(parser, "--out", "DIR", message("output directory (default: export/ in the reports directory)"))


@dataclass(frozen=True, kw_only=True)
class MergeOptions(Options):
    parts: Sequence[Path]
    max_age: str


def add_merge_arguments(parser: argparse.ArgumentParser) -> None:
    add_path(parser, "parts", "DIR", message("the reports directory of each shard"), nargs="+")
    # Less than a day, so that shards of the previous nightly run are not accepted.
    help_text = message("treat shards older than this as missing: 26h, 7d, 2w (default: 20h)")
    parser.add_argument("--max-age", metavar="TIME", default="20h", help=help_text)


@dataclass(frozen=True, kw_only=True)
class ClaimsOptions(Options):
    results: Sequence[Path] | None
    out: Path | None


def add_claims_arguments(parser: argparse.ArgumentParser) -> None:
    results_help = message(
        "directory of stored runs; may be repeated (default: tools/runs, plus results/ in the reports directory)"
    )
    add_path(parser, "--results", "DIR", results_help, action="append")
    add_path(parser, "--out", "DIR", message("output directory (default: claims/ in the reports directory)"))
