"""Define the command-line options of `certify`, `init` and the commands for certificates."""

import argparse
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.cli import shared_options
from swarmdrill._internal.cli.option_types import add_flag, add_option, add_path, add_repeatable
from swarmdrill._internal.cli.shared_options import JobOptions, Options

DEFAULT_DRILL_FILE = "drill.yaml"


@dataclass(frozen=True, kw_only=True)
class CertifyOptions(JobOptions):
    drills: Sequence[str]
    disaster: Sequence[str]
    fault: Sequence[str]
    trials: int | None
    side_by_side: str
    publish_as_host: bool
    stand_in: bool
    strict: bool
    check: bool
    show_names: bool
    batch_dir: Sequence[Path]

    @property
    def trial_count(self) -> int:
        return 1 if self.trials is None else self.trials


def add_certify_arguments(parser: argparse.ArgumentParser) -> None:
    parser.usage = message("{prog} [options] [{drill}]", prog=parser.prog, drill=f"{DEFAULT_DRILL_FILE} ...")
    drills_help = message("drill files (default {drill}); each gets its own certificate", drill=DEFAULT_DRILL_FILE)
    add_option(parser, "drills", "drill", drills_help, nargs="*")
    add_repeatable(parser, "--disaster", "NAME", message("test only this disaster; may be repeated"))
    add_repeatable(parser, "--fault", "ID", message("test only this fault during a backup, or `all`; may be repeated"))
    add_option(parser, "--trials", "N", message("number of trials per disaster (default 1)"), type=int)
    parallel_help = message("number of labs to run in parallel (default: auto)")
    add_option(parser, "--side-by-side", "N", parallel_help, default="auto")
    add_flag(parser, "--publish-as-host", message("publish all ports in host mode, for labs without an ingress mesh"))
    add_flag(parser, "--stand-in", message("run a stand-in for every service whose image is not in `images`"))
    text = message("return no configuration files from a lost disk, and ignore `copied_off`")
    add_flag(parser, "--strict", text)
    add_flag(parser, "--check", message("only validate the drill and its stacks; boot no lab"))
    add_path(parser, "--key", "FILE", message("private signing key (see `keygen`)"))
    shared_options.add_output_options(parser)
    # A batch passes its reports directory to each job, which looks there for certificates of runs outside a batch.
    parser.add_argument("--batch-dir", type=Path, action="append", default=[], help=argparse.SUPPRESS)


@dataclass(frozen=True, kw_only=True)
class InitOptions(Options):
    from_context: str | None
    compose_file: Sequence[Path]
    stack_name: Sequence[str]
    deploy: str | None
    backup: str | None
    restore: str | None
    backup_on: str | None
    restore_on: str | None
    destination: Sequence[str]
    disaster: Sequence[str]
    compose: Path | None
    more: Sequence[Path]


def add_init_arguments(parser: argparse.ArgumentParser) -> None:
    context_help = message("model the lab on the swarm of this Docker context (read-only)")
    add_option(parser, "--from-context", "NAME", context_help)
    stack_help = message("a stack file; repeat it to add override files, as with `docker stack deploy`")
    parser.add_argument(
        "-c", "--compose-file", metavar="FILE", action="append", default=[], type=locations.expand_home, help=stack_help
    )
    name_help = message("the name under which you deploy the stack (default: app); repeat it for further stacks")
    add_repeatable(parser, "--stack-name", "NAME", name_help)
    deploy_help = message("run this script or command line to deploy, instead of reading stack files")
    add_option(parser, "--deploy", "COMMAND", deploy_help)
    backup_help = message("test this backup script or command line instead of writing one; needs --restore")
    add_option(parser, "--backup", "COMMAND", backup_help)
    add_option(parser, "--restore", "COMMAND", message("the restore script or command line that belongs to --backup"))
    place_help = message("where that backup runs: a node such as worker1, `managers`, `workers`, `all` or `client`")
    add_option(parser, "--backup-on", "PLACE", place_help)
    add_option(parser, "--restore-on", "PLACE", message("where that restore runs"))
    destination_help = message(
        "where that backup goes: a directory, a stack's volume, USER@HOST:DIRECTORY or https://HOST/BUCKET; repeatable"
    )
    add_repeatable(parser, "--destination", "PLACE", destination_help)
    disaster_help = message("a disaster that the restore is for, such as volumes-lost; repeatable")
    add_repeatable(parser, "--disaster", "NAME", disaster_help)
    add_path(parser, "compose", None, message("the stack file (default: search for it)"), nargs="?")
    add_path(parser, "more", None, message("the files of further stacks"), nargs="*")


@dataclass(frozen=True, kw_only=True)
class KeygenOptions(Options):
    file: Path | None


def add_keygen_arguments(parser: argparse.ArgumentParser) -> None:
    text = message(
        "private key to create (default: {key} in the work directory, which `certify` uses)",
        key=locations.SIGNING_KEY_PATH,
    )
    add_path(parser, "file", None, text, nargs="?")


@dataclass(frozen=True, kw_only=True)
class VerifyCertificateOptions(Options):
    envelope: Path | None
    key: Path | None


def add_verify_certificate_arguments(parser: argparse.ArgumentParser) -> None:
    add_option(parser, "--reports-dir", "DIR", message("reports directory of `certify` (default reports)"))
    envelope_help = message(
        "the signed certificate, or the directory that it is in (default: {envelope} in the reports)",
        envelope="certificate.dsse.json",
    )
    add_path(parser, "envelope", None, envelope_help, nargs="?")
    add_path(parser, "--key", "FILE", message("public key (default: the one in the work directory)"))


@dataclass(frozen=True, kw_only=True)
class CertificatesOptions(Options):
    max_age: str | None
    require_latest: bool
    key: Path | None
    metrics: str | None
    page: Path | None


def add_certificates_arguments(parser: argparse.ArgumentParser) -> None:
    add_option(parser, "--reports-dir", "DIR", message("reports directory of `certify` (default reports)"))
    age_help = message("fail if the last pass is older than this: 7d, any (default: 26h for real backups, else any)")
    add_option(parser, "--max-age", "TIME", age_help)
    help_text = message("also fail if a drill's latest run left out disasters, or is still going on")
    add_flag(parser, "--require-latest", help_text)
    add_path(parser, "--key", "FILE", message("public key (default: the one in the work directory)"))
    add_option(parser, "--metrics", "FILE", message("write metrics for the Prometheus textfile collector"))
    add_path(parser, "--page", "FILE", message("write an HTML page with the last year of `verify --drill`"))
