"""Reject duplicate ids and outdated markers, and apply `--scenario`. Always loaded, so it imports no lab code."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from types import FunctionType

import pytest

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.pytestplugin import markers
from swarmdrill._internal.pytestplugin.collecting import builtin_ids
from swarmdrill._internal.pytestplugin.items import scenario_info_of, stored_name_of
from swarmdrill._internal.pytestplugin.options import SCENARIO_DEST, option_display_name
from swarmdrill._internal.pytestplugin.session import usage_error

_DEFINITIONS_BY_ID = pytest.StashKey[dict[str, str]]()  # the node id of the function that has each scenario id


@pytest.hookimpl(tryfirst=True)
def pytest_pycollect_makeitem(collector: pytest.Module | pytest.Class, name: str, obj: object) -> None:
    """Reject a scenario with a duplicate id, or with a case that checks a claim which the scenario does not declare."""
    marks = _marks_of(collector, name, obj)
    if not any(getattr(mark, "name", "") == markers.MARKER for mark in marks):
        return
    info = markers.scenario_info_of_function(obj)
    if info is None:
        raise markers.collection_error(f"{collector.nodeid}::{name}", message("use @scenario from swarmdrill.api"))
    builtin_ids.require_unreserved_id(info.id, info.location, collector.path)
    definitions = collector.config.stash.setdefault(_DEFINITIONS_BY_ID, {})
    definition = f"{collector.nodeid}::{name}"
    first = definitions.setdefault(info.id, definition)  # the first function with this id
    if first != definition:
        problem = message("scenario id {id!r} is already used by {other}: choose another", id=info.id, other=first)
        raise markers.collection_error(info.location, problem)
    for case in _case_infos(marks):
        if undeclared := [claim for claim in case.claims or () if claim not in info.claims]:
            problem = message("claim {strange:,} is not declared by scenario {id!r}", strange=undeclared, id=info.id)
            raise markers.collection_error(case.location, problem)


def _marks_of(collector: pytest.Module | pytest.Class, name: str, obj: object) -> list[pytest.Mark]:
    """Return the marks of a function or test. Other objects stay untouched: on a lazy proxy, any lookup runs code."""
    is_function = type(obj) is FunctionType  # even `isinstance` would ask a proxy for its `__class__`
    if is_function or collector.funcnamefilter(name) or collector.classnamefilter(name):
        with suppress(Exception):  # a proxy may be named like a test
            marks = getattr(obj, "pytestmark", None)
            return marks if isinstance(marks, list) else []
    return []


def _case_infos(marks: Sequence[pytest.Mark]) -> Iterator[markers.CaseInfo]:
    """Yield the metadata of each `case(...)` in a function's `parametrize` marks."""
    for mark in marks:
        parameter_sets = mark.args[1] if mark.name == "parametrize" and len(mark.args) > 1 else ()
        for parameter_set in parameter_sets:
            for mark_or_decorator in getattr(parameter_set, "marks", ()):
                case_mark = getattr(mark_or_decorator, "mark", mark_or_decorator)
                if case_mark.name == markers.CASE_MARKER:
                    yield case_mark.args[0]


def pytest_itemcollected(item: pytest.Item) -> None:
    """Let `-k` find a scenario by its id too."""
    if info := scenario_info_of(item):
        item.extra_keyword_matches.add(info.id)


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Keep only the scenarios that `--scenario` names."""
    requested = set(config.getoption(SCENARIO_DEST))
    if not requested:
        return
    # A scenario can be requested by its id (`restore-one`) or by the stored name of one case (`restore-one[leader]`).
    names_by_item = {item: {info.id, stored_name_of(item)} for item in items if (info := scenario_info_of(item))}
    if missing := sorted(requested.difference(*names_by_item.values())):
        # Clear the items, or pytest would start a run with them despite the error.
        items.clear()
        option = option_display_name(config, SCENARIO_DEST)
        error = message("{option} {id!r}: no collected scenario has that id", option=option, id=missing[0])
        raise usage_error(error)
    selected = {item for item, names in names_by_item.items() if names & requested}
    config.hook.pytest_deselected(items=[item for item in items if item not in selected])
    items[:] = [item for item in items if item in selected]
