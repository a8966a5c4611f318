"""Mark the lines of a draft that swarmdrill's own tests have never run on a lab."""

from collections.abc import Iterable, Iterator

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.request.backup_services.recognition import BackupService

# A lab test runs each of these. The tests of the drafts check this list against their cases.
TESTED_PACKAGES = frozenset(
    {"awscli", "borgbackup", "borgmatic", "duplicity", "python3-boto3", "rclone", "restic", "s3cmd", "sqlite3"}
    | {"age", "bzip2", "make", "pigz", "unzip", "xz-utils", "zip"}
)


def describe_untested_packages(packages: Iterable[str]) -> Iterator[Message]:
    if names := sorted(set(packages) - TESTED_PACKAGES):
        yield message("UNTESTED: swarmdrill's own tests have not used these packages in a lab: {names:,}", names=names)


def describe_untested_services(backups: Iterable[BackupService]) -> Iterator[Message]:
    for backup in backups:
        for tool in (backup.settings and backup.settings.tool, backup.scheduler):
            if tool and not tool.is_tested:
                yield message(
                    "UNTESTED: the lines for {name} follow the manual of {tool}, which swarmdrill's own tests have "
                    "not run. If they fail, compare them with {manual}",
                    name=backup.service.name,
                    tool=tool.name,
                    manual=tool.manual,
                )
