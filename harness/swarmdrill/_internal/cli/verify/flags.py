"""Define the command-line options of `inspect`, `diff` and `verify`."""

import argparse
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.cli.option_types import add_flag, add_option, add_path, add_repeatable
from swarmdrill._internal.cli.shared_options import JobOptions, Options, add_quiet_option

UNLOCK_KEY_VARIABLE = "SWARMDRILL_UNLOCK_KEY"


@dataclass(frozen=True, kw_only=True)
class UnlockOptions(Options):
    """The options of a command that reads backups of a locked swarm."""

    unlock_key_file: Path | None
    ask_unlock_key: bool


@dataclass(frozen=True, kw_only=True)
class InspectOptions(UnlockOptions):
    backups: Sequence[Path]
    latest: bool
    exclude: Sequence[str]
    at: int | None
    policy: Path | None
    compare: Path | None
    json: bool
    status: bool
    history: bool


def add_inspect_arguments(parser: argparse.ArgumentParser) -> None:
    backups_help = message("copies or archives of /var/lib/docker/swarm, from one or more managers")
    add_path(parser, "backups", "BACKUP", backups_help, nargs="+")
    add_latest_option(parser)
    add_exclude_option(parser)
    add_unlock_options(parser)
    add_option(parser, "--at", "ENTRY", message("show the state at this log entry instead of the last"), type=int)
    add_path(parser, "--policy", "FILE", message("TOML file with requirements for the backups"))
    add_path(parser, "--compare", "FILE", message("compare the backups with saved --status output"))
    add_flag(parser, "--json", message("print all details as JSON"))
    modes = parser.add_mutually_exclusive_group()
    add_flag(modes, "--status", message("print fingerprints for a later --compare"))
    add_flag(modes, "--history", message("list every change that is still in the logs"))


@dataclass(frozen=True, kw_only=True)
class DiffOptions(UnlockOptions):
    before: Path
    after: Path
    json: bool


def add_diff_arguments(parser: argparse.ArgumentParser) -> None:
    add_path(parser, "before", "OLDER", message("the backup of one manager"))
    add_path(parser, "after", "NEWER", message("a second backup, from any manager"))
    add_flag(parser, "--json", message("print the objects that differ as JSON"))
    add_unlock_options(parser)


@dataclass(frozen=True, kw_only=True)
class VerifyOptions(JobOptions, UnlockOptions):
    backups: Sequence[Path]
    latest: bool
    exclude: Sequence[str]
    offline: bool
    images: Path | None
    max_age: str | None
    expect: Sequence[str]
    policy: Path | None
    metrics: Path | None
    drill: Path | None
    env: Sequence[str]
    accept_size: Sequence[str]
    check: bool


def add_verify_arguments(parser: argparse.ArgumentParser) -> None:
    parser.usage = message("{prog} [options] BACKUP ...", prog=parser.prog)
    backups_help = message("backups of one or more managers, as for `swarmdrill inspect`")
    add_path(parser, "backups", "BACKUP", backups_help, nargs="+")
    add_latest_option(parser)
    add_exclude_option(parser)
    add_unlock_options(parser)
    add_flag(parser, "--offline", message("check the files only, without starting a lab"))
    add_path(parser, "--images", "PATH", message("archives of the services' images"))
    add_option(parser, "--max-age", "TIME", message("fail if a backup is older than this: 7d, any (default: 26h)"))
    add_repeatable(parser, "--expect", "KIND=NAME", message("fail if this object is missing: stack=web, secret=tls"))
    add_path(parser, "--policy", "FILE", message("TOML file with requirements for the backups"))
    add_flag(parser, "--json", message("print only the result, as JSON"))
    add_quiet_option(parser)
    add_path(parser, "--metrics", "FILE", message("write the verdict as Prometheus metrics"))
    add_path(parser, "--drill", "FILE", message("restore the data too, with the restore steps of this drill file"))
    add_repeatable(parser, "--env", "NAME", message("with --drill: give the steps this variable from the environment"))
    size_help = message("with --drill: accept the loss or standstill last reported for this store or database")
    add_repeatable(parser, "--accept-size", "NAME", size_help)
    add_path(parser, "--key", "FILE", message("with --drill: private signing key (see `keygen`)"))
    add_flag(parser, "--check", message("with --drill: only validate the request; boot no lab, and sign nothing"))


def add_latest_option(parser: argparse.ArgumentParser) -> None:
    add_flag(parser, "--latest", message("check only the newest backup of each manager"))


def add_exclude_option(parser: argparse.ArgumentParser) -> None:
    add_repeatable(parser, "--exclude", "PATTERN", message("skip the files and directories that match: node7, '*.gpg'"))


def add_unlock_options(parser: argparse.ArgumentParser) -> None:
    help_text = message(
        "file with one or more unlock keys (default: the environment variable {variable})", variable=UNLOCK_KEY_VARIABLE
    )
    add_path(parser, "--unlock-key-file", "FILE", help_text)
    add_flag(parser, "--ask-unlock-key", message("ask for the unlock key on the terminal"))
