"""Renamed members and parameters still work under their released names: the ones that they had in earlier releases."""

import inspect
import pickle
import sys
from dataclasses import FrozenInstanceError, asdict, dataclass, replace
from importlib import import_module
from unittest.mock import PropertyMock, create_autospec, patch

import pytest

from swarmdrill.compat import aliases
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

    @property
    def is_long(self):
        return self.seconds > 60

    @classmethod
    def from_minutes(cls, minutes):
        return cls(60 * minutes)
"""
# Both tables map the name in the released version to the current name.
MEMBERS = {
    "sample:Frozen": {"took": "seconds"},
    "sample:Pair": {"took": "seconds"},
    "sample:Timer": {"took": "seconds", "more": "extend", "of": "from_minutes", "slow": "is_long"},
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


class Doubling:
    def more(self, *, by):
        return 2 * super().more(by=by)


def test_current_code_calls_an_override_in_a_mixin(sample):
    class Ours(Doubling, sample.Timer): ...

    assert Ours(1).describe() == "4 s"


def test_overrides_under_both_names_each_run_once(sample):
    class Longer(sample.Timer):
        def extend(self, *, extra):
            return 10 + super().extend(extra=extra)

    class Ours(Doubling, Longer): ...

    class Longest(Ours):
        def extend(self, *, extra):
            return 100 + super().extend(extra=extra)

    assert Ours(1).describe() == "24 s"
    assert Longest(1).describe() == "124 s"


@pytest.mark.parametrize("autospec", [None, True])
@pytest.mark.parametrize("target", ["class", "subclass", "instance"])
def test_patch_takes_effect_wherever_it_is_applied(sample, target, autospec):
    class Ours(sample.Timer): ...

    timer = Ours(1)
    patched = {"class": sample.Timer, "subclass": Ours, "instance": timer}[target]
    with patch.object(patched, "more", autospec=autospec, return_value=7) as more:
        assert timer.describe() == "7 s"
    assert more.call_args.kwargs == {"by": 1}
    assert timer.describe() == "2 s"


def test_autospec_has_the_methods_signature(sample):
    timer = create_autospec(sample.Timer, instance=True)
    timer.more(by=1)
    with pytest.raises(TypeError):
        timer.more()


def test_property_is_overridden_and_patched_under_its_released_name(sample):
    class Inverting:
        @property
        def slow(self):
            return not super().slow

    class Ours(Inverting, sample.Timer): ...

    assert Ours(1).is_long
    with patch.object(sample.Timer, "slow", new_callable=PropertyMock, return_value=True):
        assert sample.Timer(1).is_long
    assert not sample.Timer(1).slow


def test_helpers_that_happen_to_have_released_names_replace_nothing(sample):
    class Ours(sample.Timer):
        def more(self, text):
            return f"more {text}"

        def slow(self): ...

    timer = Ours(1)
    assert (timer.describe(), timer.more("time"), timer.is_long) == ("2 s", "more time", False)


def test_released_name_may_call_the_current_one(sample):
    class Ours(sample.Timer):
        def more(self, *, by):
            return 2 * self.extend(extra=by)

    assert Ours(1).more(by=1) == 4


@pytest.mark.parametrize("slots", [False, True])
def test_dataclass_subclass_redeclares_and_accepts_a_released_field(sample, slots):
    @dataclass(frozen=True, slots=slots)
    class Slow(sample.Frozen):
        took: float = 50
        zone: str = ""

    assert (Slow("a").seconds, Slow("a").took) == (50, 50)
    assert Slow("a", took=2, zone="z") == Slow("a", seconds=2, zone="z") == Slow("a", 2, "z")
    assert replace(Slow("a"), took=3).seconds == 3
    assert len(inspect.signature(Slow).parameters) == 3


def test_dataclass_mixin_redeclares_a_released_field(sample):
    @dataclass(frozen=True)
    class Slow:
        took: float = 50

    @dataclass(frozen=True)
    class Ours(Slow, sample.Frozen): ...

    assert Ours("a").seconds == 50


def test_program_without_old_imports_keeps_its_own_field_of_a_released_name(sample, monkeypatch):
    monkeypatch.setattr(aliases, "_is_old_path_imported", lambda: False)

    @dataclass(frozen=True)
    class Ours(sample.Frozen):
        took: str = "the bus"

    assert asdict(Ours("a", 1, took="a taxi")) == {"name": "a", "seconds": 1, "took": "a taxi"}


def test_pickles_with_released_and_current_names_load(sample):
    current = pickle.dumps(sample.Frozen("a", 2), protocol=0)
    released = current.replace(b"seconds", b"took")
    assert pickle.loads(released) == pickle.loads(current) == sample.Frozen("a", 2)


def test_override_runs_once_if_its_caller_has_the_same_decorator(sample):
    def logged(method):
        def wrapper(self, **keywords):  # without `functools.wraps`, so that both methods have the same code
            return method(self, **keywords)

        return wrapper

    class Doubled(sample.Timer):
        @logged
        def describe(self):
            return super().describe()

        @logged
        def more(self, *, by):
            return 2 * self.extend(extra=by)

    assert Doubled(2).describe() == "6 s"
