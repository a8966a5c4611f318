"""Field-by-field comparison of documents, and the long and short descriptions of a difference."""

from typing import Any

import pytest

from swarmdrill._internal.judge.differences import MAX_VALUE_LENGTH, Difference, find_differences
from swarmdrill._internal.judge.volatile import without_fields


@pytest.mark.parametrize(
    ("was", "now", "lines"),
    [
        pytest.param({"a": {"b": 1}}, {"a": {"b": 1}}, [], id="the same"),
        pytest.param({"a": {"b": 1, "c": 2}}, {"a": {"b": 2, "c": 2}}, ["x a.b: was 1, is 2"], id="nested field"),
        pytest.param({"a": {"b": 1}}, {}, ['x a: was {"b": 1}, is nothing'], id="removed field"),
        pytest.param({}, {"a": ""}, ['x a: was nothing, is ""'], id="added empty string"),
        pytest.param({"a": ["1", "2"]}, {"a": ["1"]}, ['x a: was ["1", "2"], is ["1"]'], id="list of strings"),
        pytest.param(
            {"a": [{"b": 1}, {"b": 2}]}, {"a": [{"b": 1}, {"b": 3}]}, ["x a[1].b: was 2, is 3"], id="in a list"
        ),
        pytest.param({"a": [{"b": 1}]}, {"a": 1}, ['x a: was [{"b": 1}], is 1'], id="another type"),
        pytest.param({"a": 1}, {"a": 2, "b": 3}, ["x a: was 1, is 2", "x b: was nothing, is 3"], id="several"),
    ],
)
def test_each_differing_field_is_described(was: Any, now: Any, lines: list[str]) -> None:
    assert [each.describe() for each in find_differences("x", was, now)] == lines


def test_brief_description_shows_the_differing_part_of_long_values() -> None:
    root = "-----BEGIN CERTIFICATE-----\n" * 5
    line = Difference("cluster", "TrustRoot", f"{root}first{root}", f"{root}other{root}").describe_briefly()
    assert "first" in line
    assert "other" in line
    assert "\n" not in line
    assert len(line) < 2 * MAX_VALUE_LENGTH + 50


def test_lost_or_new_object_has_no_path() -> None:
    assert Difference("secret/pw", path="", before="p1", after=None).describe_briefly() == "lost secret/pw (p1)"
    assert Difference("secret/pw", path="", before=None, after="p1").describe() == "new secret/pw (p1)"
    assert str(Difference("secret/pw", path="", before=None, after="p1")) == "secret/pw"


@pytest.mark.parametrize(
    ("field", "is_affected"),
    [
        ("service/web Spec.Ports", True),
        ("service/web Spec.Ports[0]", True),
        ("service/web Spec.Ports[0].Mode", True),
        ("service/web Spec", True),
        ("service/web Spec.Port", False),
        ("service/web2 Spec.Ports", False),
        ("service/web Spec.Ports[1]", False),
    ],
)
def test_difference_matches_its_parent_fields_and_subfields(field: str, is_affected: bool) -> None:
    assert Difference("service/web", "Spec.Ports[0]", before=1, after=2).affects_field(field) == is_affected


def test_lost_object_does_not_match_its_individual_fields() -> None:
    lost = Difference("service/web", path="", before="s1", after=None)
    assert lost.affects_field("service/web")
    assert not lost.affects_field("service/web Spec")


def test_reordered_mounts_are_equal_but_swapped_sources_are_not() -> None:
    def service(*mounts: tuple[str, str]) -> object:
        """Return a service with these (source, target) mounts, normalized for comparison."""
        document = {"Mounts": [{"Source": source, "Target": target} for source, target in mounts]}
        return without_fields((), "service", document)

    original = service(("a", "/x"), ("b", "/y"))
    assert service(("b", "/y"), ("a", "/x")) == original
    assert service(("b", "/x"), ("a", "/y")) != original
