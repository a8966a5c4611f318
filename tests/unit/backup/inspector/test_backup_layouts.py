"""Backups are found in the layouts that operators and their tools create, even next to unreadable files."""

import shutil
import tarfile
from pathlib import Path

import pytest

from fakes.logs.archives import pack_state
from fakes.logs.backup_builder import BackupBuilder
from swarmdrill._internal.backup.inspector.source import read_backup
from swarmdrill._internal.base.errors import UsageProblem

# The layout of a tar header, which is one block.
BLOCK_SIZE = 512
CHECKSUM_FIELD = slice(148, 156)
MAGIC_OFFSET = 257  # "ustar" starts here. The old v7 format has only zeros from here on.
ACCESS_TIME_FIELD = slice(345, 357)  # in GNU's format; ustar's path prefix starts at the same offset


def update_checksum(header: bytearray) -> None:
    """Recompute a tar header's checksum: the sum of its bytes, with the checksum field counted as spaces."""
    header[CHECKSUM_FIELD] = b" " * 8
    header[CHECKSUM_FIELD] = b"%06o\0 " % sum(header)


@pytest.fixture
def state_directory(tmp_path: Path) -> Path:
    """A copy of a manager's /var/lib/docker/swarm, at `tmp_path / "swarm"`. `pack_state` makes a tar archive of it."""
    return BackupBuilder().write_to(tmp_path / "swarm")


def test_backups_are_found_at_any_depth_and_under_rotated_names(state_directory: Path) -> None:
    """The layout is what cron and logrotate leave, mixed with unrelated files."""
    deep_copy = state_directory.parent / "host1/2026/12/21/var/lib/docker/swarm"
    shutil.copytree(state_directory, deep_copy)
    day_folder = state_directory.parent / "older" / "2026-12-20"
    day_folder.mkdir(parents=True)
    for name in ("manager2.tar.gz.1", "manager3.tgz~"):
        pack_state(state_directory, "w:gz").rename(day_folder / name)
    plain = pack_state(state_directory)
    (day_folder / "manager4.tar").write_bytes(to_v7_format(plain.read_bytes()))
    plain.unlink()
    (day_folder / "manager4.tar.sha256").write_text(f"{'0' * 64}  manager4.tar\n")
    with tarfile.open(day_folder / "database.tar", "w") as file:
        file.addfile(tarfile.TarInfo("dump.sql"))
    shutil.rmtree(state_directory)
    (state_directory.parent / "latest").symlink_to(deep_copy)
    states = read_backup(state_directory.parent)
    assert [Path(each.name).name for each in states] == [
        state_directory.parent.name,  # the unpacked copy is named after the directory that was read
        "manager2.tar.gz.1",
        "manager3.tgz~",
        "manager4.tar",
    ]
    for state in states:
        assert set(state.contents) == set(states[0].contents)


def to_v7_format(archive: bytes) -> bytes:
    """Remove the magic from a tar archive's headers, as `tar --format=v7` writes them."""
    blocks = [bytearray(archive[at : at + BLOCK_SIZE]) for at in range(0, len(archive), BLOCK_SIZE)]
    for block in blocks:
        is_header = block.startswith(b"ustar", MAGIC_OFFSET)
        if is_header:
            block[MAGIC_OFFSET:] = bytes(BLOCK_SIZE - MAGIC_OFFSET)
            update_checksum(block)
    return b"".join(blocks)


def test_a_link_to_a_backup_elsewhere_is_followed(state_directory: Path, tmp_path: Path) -> None:
    """A link to a parent directory and a dangling link add no backup."""
    links = tmp_path / "links"
    links.mkdir()
    (links / "current").symlink_to(state_directory)
    (links / "up").symlink_to(tmp_path)
    (links / "gone").symlink_to(tmp_path / "gone")
    assert [each.name for each in read_backup(links)] == [f"{links}/current"]


def test_unreadable_archive_does_not_hide_the_others(state_directory: Path) -> None:
    for name in ("manager1.tar.gz", "manager2.tar.gz"):
        pack_state(state_directory, "w:gz").rename(state_directory.parent / name)
    shutil.rmtree(state_directory)
    truncated = state_directory.parent / "manager2.tar.gz"
    truncated.write_bytes(truncated.read_bytes()[:-200])
    with pytest.raises(UsageProblem, match=r"manager2.tar.gz is neither"):
        read_backup(state_directory.parent)
    # Given a list, `read_backup` collects its errors there instead of raising them.
    read_errors: list[UsageProblem] = []
    assert [Path(each.name).name for each in read_backup(state_directory.parent, read_errors)] == ["manager1.tar.gz"]
    assert "manager2.tar.gz is neither" in str(read_errors[0])


def test_path_can_continue_inside_an_archive(state_directory: Path) -> None:
    for name in ("manager1", "manager2"):
        shutil.copytree(state_directory, state_directory.parent / "all" / name / "swarm")
    archive = pack_state(state_directory.parent / "all", name=".")
    states = read_backup(archive)
    assert [each.name for each in states] == [f"{archive}/manager1/swarm", f"{archive}/manager2/swarm"]
    for state in states:  # each name can be read as a path
        assert read_backup(Path(state.name))[0].name == state.name
    assert len(read_backup(archive / "manager2")) == 1
    with pytest.raises(UsageProblem, match="contains no swarm state"):
        read_backup(archive / "manager3")


def test_incremental_gnu_tar_archive_is_read(state_directory: Path) -> None:
    """An incremental archive stores times in the path prefix field, and has its own type for directories."""
    archive = state_directory.parent / "swarm.tar"
    with tarfile.open(archive, "w", format=tarfile.GNU_FORMAT) as file:
        for number, path in enumerate(sorted(state_directory.rglob("*"))):
            member = tarfile.TarInfo(f"swarm/{path.relative_to(state_directory)}")
            member.type = b"D" if path.is_dir() else tarfile.REGTYPE
            content = b"Nit\0\0" if path.is_dir() else path.read_bytes()  # a directory's content lists its files
            member.size = len(content)
            header = bytearray(member.tobuf(tarfile.GNU_FORMAT))
            access_time = 1797835396 + number  # arbitrary, but different for each member
            header[ACCESS_TIME_FIELD] = b"%011o\0" % access_time
            update_checksum(header)
            padding = bytes(-len(content) % BLOCK_SIZE)
            assert file.fileobj is not None
            file.fileobj.write(bytes(header) + content + padding)
    assert read_backup(archive)[0].contents == read_backup(state_directory)[0].contents
