"""`certify` and `upgrade` remove their old reports before writing new ones, but never a user's file of that name."""

from collections.abc import Callable
from pathlib import Path

import pytest

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.commands.certify.certificate import files
from swarmdrill._internal.commands.upgrade.report import page
from swarmdrill._internal.reports import owned_files

# Each row has the clean-up function of `certify` or `upgrade`, and a user's file named like one of its documents.
USER_FILES = [
    (files.FILES.remove, "certificate.html", "<title>My diploma</title>"),
    (files.FILES.remove, "certificate.json", '{"name": "my own, of swarmdrill"}'),
    (files.FILES.remove, "certificate.svg", "<svg><title>swarm restore</title></svg>"),
    (files.FILES.remove, "certificate.dsse.json", '{"payload": 1}'),
    (page.FILES.remove, "upgrade.md", "# What I think of swarmdrill upgrade\n"),
    (page.FILES.remove, "upgrade.json", "[1]"),
]


@pytest.mark.parametrize(("remove", "name", "content"), USER_FILES, ids=[name for _, name, _ in USER_FILES])
def test_user_file_is_kept_and_named_in_the_error(
    tmp_path: Path, remove: Callable[[Path], object], name: str, content: str
) -> None:
    """The command stops before it removes anything, so swarmdrill's own document stays too."""
    (tmp_path / name).write_text(content)
    # An empty file counts as swarmdrill's own.
    own_document = tmp_path / ("certificate.json" if name != "certificate.json" else "certificate.svg")
    own_document.touch()
    with pytest.raises(UsageProblem, match=f"{name} was not written by swarmdrill"):
        remove(tmp_path)
    assert (tmp_path / name).read_text() == content
    assert own_document.exists()


def test_symlink_to_a_user_file_is_kept(tmp_path: Path) -> None:
    (tmp_path / "mine").write_text("<!-- made by swarmdrill -->")
    (tmp_path / "upgrade.md").symlink_to("mine")
    with pytest.raises(UsageProblem):
        page.FILES.remove(tmp_path)
    assert (tmp_path / "upgrade.md").is_symlink()


def test_empty_document_is_removed(tmp_path: Path) -> None:
    (tmp_path / "upgrade.md").touch()
    page.FILES.remove(tmp_path)
    assert not any(tmp_path.iterdir())


def test_only_swarmdrills_junit_file_may_be_replaced(tmp_path: Path) -> None:
    path = owned_files.junit_file_path(tmp_path)
    path.parent.mkdir()
    path.write_text('<testsuites name="pytest tests"><testsuite name="swarmdrill"/></testsuites>')
    assert owned_files.junit_file_path(tmp_path) == path
    for other in ("<mine/>", '<testsuites name="pytest tests"><testsuite name="pytest"/></testsuites>'):
        path.write_text(other)
        with pytest.raises(UsageProblem, match=r"scenarios\.xml was not written by swarmdrill"):
            owned_files.junit_file_path(tmp_path)
