"""`swarmdrill export`: an archive for each scenario of the last run that ended badly."""

import argparse

from swarmdrill.base import places
from swarmdrill.base.languages import localized
from swarmdrill.base.messages import said
from swarmdrill.base.settings import Settings
from swarmdrill.report.export import archives


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """The options that only this verb has."""
    parser.add_argument("--all", action="store_true", help=said("also of those that passed"))
    parser.add_argument(
        "--out",
        metavar="DIR",
        type=places.at_home,
        help=said("where to write (default export in the reports directory)"),
    )


def run(arguments: argparse.Namespace, settings: Settings) -> None:
    """Write them, and say where they are."""
    reports = settings.reports_dir
    statuses = archives.DRILLED if arguments.all else archives.BAD
    runs = archives.last_runs(reports, settings.stored_runs)
    found = [
        each
        for stored in runs
        for each in archives.export(
            stored, reports, archives.place(arguments.out or reports / "export", stored), statuses
        )
    ]
    if not found:
        print(
            localized(
                said(
                    "run {names:,}: no scenario failed or broke; --all takes all that ran",
                    names=(stored.run.id for stored in runs),
                )
            )
        )
    for each in found:
        print(each)
