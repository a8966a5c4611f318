"""An upgrade names each service that was seen away from its local data."""

from dataclasses import replace

import pytest

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade.left_data import LeftData
from swarmdrill._internal.judge.data_model import DataBaseline, NodeCopy, Store

UPLOADS = Store("volume", "uploads", "/var/lib/docker/volumes/uploads/_data", exclusion="--exclude-store=uploads")


def failures_after(placements, store=UPLOADS, homes=("a",)):
    data = DataBaseline((store,), tuple(NodeCopy(store.name, each, ("files",)) for each in homes))
    left = LeftData()
    for number, placement in enumerate(placements, 1):
        left.observe(data, {"files": placement, "web": {"c": 1}}, message("in step {number}", number=number))
    return [*left.failures.values()]


def test_a_move_is_reported_once_although_the_task_returns():
    assert failures_after([{"a": 1}, {"b": 1}, {"c": 1}, {"a": 1}]) == [
        "files left volume uploads behind on a in step 2, and ran without that data on b."
    ]


@pytest.mark.parametrize(("placement", "count"), [({"b": 2}, 1), ({"b": 1}, 0), ({}, 0)])
def test_a_replica_that_is_only_down_has_not_moved(placement, count):
    assert len(failures_after([placement], homes=("a", "b"))) == count


@pytest.mark.parametrize(
    "change", [{"share": "nas"}, {"policy": "excluded"}, {"exclusion": "", "exemption": "a cache"}]
)
def test_shared_excluded_or_exempt_data_is_not_left(change):
    assert failures_after([{"b": 1}], replace(UPLOADS, **change)) == []


@pytest.mark.parametrize("change", [{"policy": "files"}, {"policy": "query"}, {"has_database": True}])
@pytest.mark.parametrize(("replaced_on", "count"), [({"a"}, 0), ({"a", "b"}, 1)])
def test_listed_data_fails_if_a_task_ran_elsewhere_between_two_readings(change, replaced_on, count):
    data = DataBaseline((replace(UPLOADS, **change),), (NodeCopy(UPLOADS.name, "a", ("files",)),))
    left = LeftData()
    left.observe(data, {"files": {"a": 1}}, message("in step {number}", number=1), {"files": replaced_on})
    assert len(left.failures) == count


@pytest.mark.parametrize("policy", ["unlisted", "files"])
def test_advice_offers_to_exclude_only_an_unlisted_store(policy):
    data = DataBaseline((replace(UPLOADS, policy=policy),), (NodeCopy(UPLOADS.name, "a", ("files",)),))
    left = LeftData()
    left.observe(data, {"files": {"b": 1}}, message("in step {number}", number=1))
    assert ("`--exclude-store=uploads`" in left.advise()) == (policy == "unlisted")
