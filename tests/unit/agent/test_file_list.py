"""`list_files` measures a restored store for the comparison with earlier nights."""

import os

import pytest

from swarmdrill._internal.agent.file_list import ListRequest, list_files


@pytest.mark.parametrize(
    ("ignored", "expected"),
    [
        ([], (4, 3_000_000_111)),
        (["cache"], (2, 3_000_000_001)),
        (["/cache", "*.iso"], (2, 101)),
        (["/*"], (0, 0)),
    ],
)
def test_files_with_content_are_counted_unless_ignored(tmp_path, ignored, expected):
    sizes = {"two\nlines": 1, "cache/a": 10, "my app/cache/b": 100, "disk.iso": 3_000_000_000, "empty": 0}
    for name, size in sizes.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        with (tmp_path / name).open("wb") as file:
            file.truncate(size)
    (tmp_path / "link").symlink_to("disk.iso")
    os.mkfifo(tmp_path / "pipe")
    found = [size for _, size, _ in list_files(ListRequest(str(tmp_path), ignored, checksums=False))]
    assert (len(found), sum(found)) == expected


@pytest.mark.parametrize("store", [".", "settings"], ids=["directory", "single file"])
def test_checksum_follows_the_content_and_not_the_time(tmp_path, store):
    def listed(content, time):
        (tmp_path / "settings").write_text(content)
        os.utime(tmp_path / "settings", (time, time))
        return [*list_files(ListRequest(str(tmp_path / store), [], checksums=True))]

    assert listed("one", 1) == listed("one", 2) != listed("two", 2)


def test_files_that_the_lab_wrote_before_the_restore_are_left_out(tmp_path):
    for name, time in {"with its time": 10, "the lab's": 25, "without its time": 40}.items():
        (tmp_path / name).write_text("data")
        os.utime(tmp_path / name, (time, time))
    request = ListRequest(str(tmp_path), [], checksums=False, skip_from=20, skip_until=30)
    assert sorted(name for name, _, _ in list_files(request)) == ["/with its time", "/without its time"]
