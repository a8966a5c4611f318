"""A placeholder that a rebuild replaces is not proven, and any other changed value is still lost."""

from dataclasses import replace

import pytest

from swarmdrill._internal.judge.checks import check_objects, check_secrets
from swarmdrill._internal.judge.observation import Baseline, Observation
from swarmdrill._internal.judge.placeholders import find_replaced_placeholders
from swarmdrill._internal.judge.state import ClusterState, SwarmObject

MADE_UP = {"secret": "secret made up", "config": "config made up", "variable": "KEY=made up"}
NAMES = {"secret": "secret/key", "config": "config/site", "variable": "service/web KEY"}


def observe(secret, config, variable):
    objects = (
        SwarmObject("config", "site", "1", {"Spec": {"Data": config}}),
        SwarmObject("secret", "key", "2", {"Spec": {}}),
        SwarmObject("service", "web", "3", {"Spec": {"TaskTemplate": {"ContainerSpec": {"Env": [variable]}}}}),
    )
    return Observation({}, state=ClusterState(objects), marks=(), contents={"secret/key": (secret,)})


def judge(placeholders, **changes):
    baseline = Baseline(observe(**MADE_UP), same_ids=False, placeholders=tuple(placeholders))
    now = observe(**MADE_UP | changes)
    failures = [finding.id for finding in (*check_objects(baseline, now), *check_secrets(baseline, now))]
    return failures, [proof.name for proof in find_replaced_placeholders(baseline, now)]


@pytest.mark.parametrize("kind", MADE_UP)
def test_replaced_placeholder_is_not_proven(kind):
    assert judge(MADE_UP.values(), **{kind: "KEY=real"}) == ([], [NAMES[kind]])


@pytest.mark.parametrize("kind", MADE_UP)
def test_changed_value_of_the_user_fails(kind):
    assert judge((value for key, value in MADE_UP.items() if key != kind), **{kind: "KEY=real"}) == (
        ["objects-changed"],
        [],
    )


def test_restored_placeholders_are_proven():
    assert judge(MADE_UP.values()) == ([], [])


def test_mixed_up_placeholders_fail():
    assert judge(MADE_UP.values(), secret=MADE_UP["config"]) == (["objects-changed"], [])


@pytest.mark.parametrize(("before", "after"), [((), ("real",)), ((MADE_UP["secret"],), ())])
def test_secret_without_a_digest_is_no_replaced_placeholder(before, after):
    seen, now = (replace(observe(**MADE_UP), contents={"secret/key": digests}) for digests in (before, after))
    baseline = Baseline(seen, same_ids=False, placeholders=tuple(MADE_UP.values()))
    assert list(find_replaced_placeholders(baseline, now)) == []
