"""Choosing a mirror from a mirror list (`mirror+file:`), which Debian's cloud images have in their apt sources."""

import pytest

from fresh import source_lists
from swarmdrill._internal.lab.machines.build.mirror_lists import resolve_mirror

PREFERRED = "http://near.example/debian"
OTHER = "https://far.example/debian"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        (f"# {OTHER}\n\n{PREFERRED}\n{OTHER}\n", PREFERRED),
        (f"\ufeff{PREFERRED}\r\n", PREFERRED),
        (f"{OTHER}\n{OTHER}\tpriority:10\n{PREFERRED}\tpriority:2\n", PREFERRED),
        (f"file:/srv/debian\n{OTHER}\tpriority:1 type:index\n{PREFERRED}\n", PREFERRED),
        ("", None),
    ],
    ids=["first entry", "byte order mark", "lowest priority", "local and partial mirrors are skipped", "empty list"],
)
def test_preferred_complete_mirror_is_chosen(tmp_path, text, expected):
    (tmp_path / "debian.list").write_text(text, encoding="utf-8")
    assert resolve_mirror(f"mirror+file:{tmp_path}/debian.list/") == expected


def test_plain_url_is_returned_and_unusable_source_gives_none(tmp_path):
    assert resolve_mirror(PREFERRED) == PREFERRED
    assert resolve_mirror(f"mirror+file:{tmp_path}/missing.list") is None
    assert resolve_mirror("cdrom:[Debian]/") is None


@pytest.mark.parametrize(
    "text",
    [f"deb [arch=amd64] {PREFERRED} trixie main\n", f"# {OTHER}\nTypes: deb\nURIs: {PREFERRED}\n"],
    ids=["one-line format", "deb822 format"],
)
def test_apt_sources_are_converted_to_mirror_lists_and_back(tmp_path, text):
    file = tmp_path / "sources.list"
    file.write_text(text)
    source_lists.use_mirror_lists(tmp_path)
    (mirror_list_uri,) = [word for word in file.read_text().split() if word.startswith("mirror+file:")]
    assert resolve_mirror(mirror_list_uri) == PREFERRED
    source_lists.use_addresses(tmp_path)
    assert file.read_text() == text
