"""A draft has the packages that a tool needs for its destination, and marks those that no lab test has used."""

import pytest

from swarmdrill._internal.commands.init.backend_packages import with_backend_packages
from swarmdrill._internal.commands.init.untested import describe_untested_packages


@pytest.mark.parametrize(
    ("tool", "server", "expected"),
    [
        ("duplicity", "s3", (["duplicity", "python3-boto3"], [])),
        ("duplicity", "sftp", (["duplicity"], [])),
        ("borgmatic", "sftp", (["borgmatic"], ["borgbackup"])),
        ("borgbackup", "s3", (["borgbackup"], [])),
    ],
)
def test_a_tool_gets_the_packages_for_its_server(tool, server, expected):
    assert with_backend_packages([tool], [], [server]) == expected


def test_only_untested_packages_are_marked():
    (mark,) = describe_untested_packages(["restic", "rsnapshot"])
    assert mark.endswith(": rsnapshot")
    assert not list(describe_untested_packages(["restic"]))
