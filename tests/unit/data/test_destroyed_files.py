"""A failed restore is blamed for the files that it removed, but not for those that a stopping server removes."""

import pytest

from swarmdrill._internal.data.destroyed_files import count_destroyed
from swarmdrill._internal.judge.data_model import FileGroup


@pytest.mark.parametrize(
    ("group", "destroyed"),
    [
        pytest.param(FileGroup("file", "absent"), 1, id="an idle file is gone"),
        pytest.param(FileGroup("file", "emptied"), 1, id="an idle file is empty"),
        pytest.param(FileGroup("file", "other"), 0, id="a file has changed"),
        pytest.param(FileGroup("file", "absent", busy=True), 0, id="a busy file is gone"),
        pytest.param(FileGroup("file", "absent", replaced=True), 0, id="a file was rotated"),
        pytest.param(FileGroup("file", "absent", database=True, count=4), 0, id="half of a database is gone"),
        pytest.param(FileGroup("file", "absent", database=True, count=5), 5, id="most of a database is gone"),
    ],
)
def test_destroyed_files_are_counted_beside_four_intact_ones(group, destroyed):
    others = [FileGroup("file", "same", count=4), FileGroup("directory", "absent"), FileGroup("marker", "absent")]
    assert count_destroyed([group, *others]) == (destroyed, 4 + group.count)
