"""Renamed members and parameters still work under their released names: the ones that they had in earlier releases."""

import inspect
import sys
from dataclasses import FrozenInstanceError, replace
from importlib import import_module
from unittest.mock import patch

import pytest

from swarmdrill.compat.aliases import _AliasingFinder

SOURCE = """
from dataclasses import dataclass
from typing import NamedTuple

@dataclass(frozen=True)
class Frozen:
    name: str
    seconds: float = 0

class Pair(NamedTuple):
    name: str
    seconds: float = 0

class Timer:
    def __init__(self, seconds):
        self.seconds = seconds

    def extend(self, *, extra):
        return self.seconds + extra

    def describe(self):
        return f"{self.extend(extra=1)} s"

    @classmethod
    def from_minutes(cls, minutes):
        return cls(60 * minutes)
"""
# Both tables map the name in the released version to the current name.
MEMBERS = {
    "sample:Frozen": {"took": "seconds"},
    "sample:Pair": {"took": "seconds"},
    "sample:Timer": {"took": "seconds", "more": "extend", "of": "from_minutes"},
}
KEYWORDS = {
    "sample:Timer.__init__": {"took": "seconds"},
    "sample:Timer.extend": {"by": "extra"},
    "sample:Timer.from_minutes": {"long": "minutes"},
}


@pytest.fixture
def sample(tmp_path, monkeypatch):
    """`SOURCE`, imported as a module with the aliases in `MEMBERS` and `KEYWORDS`."""
    (tmp_path / "sample.py").write_text(SOURCE)
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "meta_path", [_AliasingFinder("", MEMBERS, KEYWORDS), *sys.meta_path])
    yield import_module("sample")
    del sys.modules["sample"]


@pytest.mark.parametrize("name", ["Frozen", "Pair"])
def test_constructor_accepts_both_names_and_shows_the_released_one(sample, name):
    record_class = getattr(sample, name)
    assert record_class("a", took=2) == record_class("a", seconds=2) == record_class("a", 2)
    assert record_class("a", 2).took == 2
    assert [*inspect.signature(record_class).parameters] == ["name", "took"]


def test_copy_with_a_released_field_name_changes_that_field(sample):
    assert replace(sample.Frozen("a", 1), took=2).seconds == 2
    assert sample.Pair("a", 1)._replace(took=2).seconds == 2


def test_assignment_to_a_released_attribute_changes_the_current_one(sample):
    timer = sample.Timer(took=1)
    timer.took = 5
    assert timer.describe() == "6 s"


def test_frozen_instance_stays_frozen(sample):
    with pytest.raises(FrozenInstanceError):
        sample.Frozen("a").took = 1


def test_methods_accept_released_keywords(sample):
    assert sample.Timer.of(long=1).more(by=2) == 60 + 2


def test_current_code_calls_an_override_of_a_released_method(sample):
    class Doubled(sample.Timer):
        def more(self, *, by):
            return 2 * super().more(by=by)

    assert Doubled(1).describe() == "4 s"


def test_current_code_calls_a_patch_of_a_released_method_until_it_is_undone(sample):
    timer, original = sample.Timer(1), sample.Timer.more
    with patch.object(sample.Timer, "more", lambda self, *, by: 2 * original(self, by=by)):
        assert timer.describe() == "4 s"
    with patch.object(sample.Timer, "more", return_value=7):
        assert timer.describe() == "7 s"
    assert timer.describe() == "2 s"
