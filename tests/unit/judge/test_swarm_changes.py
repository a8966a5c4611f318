"""Test which changes to a swarm fail, warn or get a note, and that `judge.accept` takes whatever a finding prints."""

import re
from dataclasses import replace
from types import SimpleNamespace

import pytest
import yaml

from swarmdrill._internal.judge.addresses import check_addresses, find_address_warnings
from swarmdrill._internal.judge.checks import check_nodes, check_objects, check_secrets
from swarmdrill._internal.judge.engine_log import STARTUP_LINE, find_crash
from swarmdrill._internal.judge.objects import compare_states, find_backup_side_effects
from swarmdrill._internal.judge.observation import Baseline, MachineReport, Member, Observation
from swarmdrill._internal.judge.recording import conceal_secrets
from swarmdrill._internal.judge.split_swarms import check_one_swarm
from swarmdrill._internal.judge.state import ClusterState, SwarmObject
from swarmdrill._internal.judge.swarm_settings import describe_rotations, find_lost_settings
from swarmdrill._internal.request.accept_entries import validate_accept_entry
from swarmdrill._internal.request.accept_rules import accepted_fields

LOCKED = {"EncryptionConfig": {"AutoLockManagers": True}}
POOL = {"DefaultAddrPool": ["10.0.0.0/8"], "SubnetSize": 24}


def state(kind, fields, name="a"):
    return ClusterState((SwarmObject(kind, "" if kind == "cluster" else name, "id", conceal_secrets(fields)),))


def container(**fields):
    return {"Spec": {"TaskTemplate": {"ContainerSpec": {"Image": "nginx", **fields}}}}


def accept(*entries):
    return accepted_fields(
        SimpleNamespace(judge=SimpleNamespace(accept=[*map(validate_accept_entry, entries)])), ["app"]
    )


@pytest.mark.parametrize(
    ("kind", "before", "after"),
    [
        ("cluster", {"DataPathPort": 7789, "Spec": LOCKED}, {"DataPathPort": 4789, "Spec": LOCKED}),
        ("cluster", {"Spec": LOCKED, "UnlockKey": "a"}, {"Spec": {"EncryptionConfig": {"AutoLockManagers": False}}}),
        ("cluster", {"TLSInfo": {"TrustRoot": "a"}}, {"TLSInfo": {"TrustRoot": "b"}}),
        ("node", {"Spec": {"Labels": {"a.b": "1"}}}, {"Spec": {"Labels": {"a.b": "2"}}}),
        ("node", {"Spec": {"Role": "worker"}}, {"Spec": {"Role": "worker", "Labels": {"a": "1"}}}),
        (
            "service",
            container(Mounts=[{"Source": "a", "Target": "/"}]),
            container(Mounts=[{"Source": "b", "Target": "/"}]),
        ),
        ("service", container(Env=["A=1", "B=1"]), container(Env=["A=", "B=1", "C=1"])),
        ("service", container(), container(Env=["A=1"])),
        ("network", {"IPAM": {"Config": [{"Subnet": "a"}]}}, {"IPAM": {"Config": [{"Subnet": "b"}]}}),
    ],
)
def test_entries_from_the_advice_accept_the_change(kind, before, after):
    before, after = state(kind, before), state(kind, after)
    (finding,) = find_backup_side_effects(before, after, 1)
    fields = accept(*yaml.safe_load(re.findall("`(.*?)`", finding.advice)[-1]))
    assert [*find_backup_side_effects(before.without(fields), after.without(fields), 1)] == []


@pytest.mark.parametrize(
    ("constraints", "is_changed"),
    [
        (["node.hostname == a", "node.labels.x==b c"], False),
        (["node.hostname == a", "node.hostname==a", "node.labels.x==b c"], False),
        (["node.hostname == a"], True),
        (["node.hostname != a", "node.labels.x==b c"], True),
        (["node.hostname == a", "node.labels.x==bc"], True),
        (["node.hostname == a", "node.labels.x==b c", "node.role==worker"], True),
    ],
)
def test_constraints_are_compared_by_their_effect(constraints, is_changed):
    before, after = (
        state("service", {"Spec": {"TaskTemplate": {"Placement": {"Constraints": each}}}})
        for each in (["node.labels.x==b c", "node.hostname == a"], constraints)
    )
    assert any(compare_states(before, after, same_ids=True)) == is_changed


def test_accepted_variable_excuses_no_other_and_values_stay_hidden():
    fields = accept("service/a Spec.TaskTemplate.ContainerSpec.Env.A")
    before = state("service", container(Env=["A=1", "B=secret", "C=1", "D=1", "E=1"])).without(fields)
    after = state("service", container(Env=["E=1", "A=2", "B=secret2", "C=", "F=1"])).without(fields)
    (finding,) = compare_states(before, after, same_ids=True)
    assert finding.text.endswith("Env: now empty: C; no longer set: D; with another value: B; newly set: F")


def test_backup_may_recreate_an_object_only_with_any_ids():
    before, after = state("secret", {"ID": "1"}), state("secret", {"ID": "2"})
    assert "set judge.ids to any" in next(find_backup_side_effects(before, after, 1)).advice
    assert [*find_backup_side_effects(before, after, 1, same_ids=False)] == []


@pytest.mark.parametrize(
    ("change", "note"),
    [
        ({"UnlockKey": "b"}, "unlock key"),
        ({"JoinTokens": {"Worker": "b"}}, "join token"),
        ({"TLSInfo": "b", "Spec": {**LOCKED, "CAConfig": {"ForceRotate": 1}}}, "CA has changed"),
    ],
)
def test_rotation_is_only_a_note(change, note):
    fields = {"Spec": LOCKED, "UnlockKey": "a", "JoinTokens": {"Worker": "a"}, "TLSInfo": "a"}
    before, after = state("cluster", fields), state("cluster", fields | change)
    assert [*compare_states(before, after, same_ids=True)] == []
    (text,) = describe_rotations(before, after)
    assert note in text
    assert [*describe_rotations(before, before)] == []


def test_accepted_availability_content_and_labels_of_a_replaced_node_pass():
    def observe(name, value):
        return Observation(
            {name: MachineReport(False, True, "id")},
            members=(Member("id", name, "ready", value, ""),),
            state=state("node", {"Spec": {"Labels": {"a": value}}}, name),
            marks=(),
            contents={"config/c": (value,)},
        )

    baseline, now = Baseline(observe("old", "active"), former={"new": "old"}), observe("new", "drain")
    accepted = replace(now, accepted=accept("node/new Availability", "node/new labels", "config/c Spec.Data"))
    for check in (check_nodes, check_objects, check_secrets):
        assert len([*check(baseline, now)]) == 1
        assert [*check(baseline, accepted)] == []


@pytest.mark.parametrize(
    ("subnet", "warnings"), [("10.0.7.0/24", 0), ("10.77.0.0/24", 1), ("10.8.0.0/16", 1), ("172.30.0.0/24", 1)]
)
def test_only_a_chosen_subnet_can_be_lost(subnet, warnings):
    def observe(subnet):
        network = state("network", {"IPAM": {"Config": [{"Subnet": subnet}]}})
        return Observation({}, state=ClusterState((*state("cluster", POOL).objects, *network.objects)))

    baseline = Baseline(observe(subnet), same_ids=False, pinned_subnets=("10.77.0.0/24",))
    assert len([*find_lost_settings(baseline, observe("10.0.1.0/24"))]) == warnings


@pytest.mark.parametrize(
    ("own", "of_worker", "cut_off", "failures", "warnings"),
    [
        pytest.param(("10.0.0.9", "10.0.0.1"), "10.0.0.2", (), 0, 0, id="second address"),
        pytest.param(("10.0.0.9",), "10.0.0.2", (), 0, 1, id="NAT"),
        pytest.param(("10.0.0.9",), "10.0.0.2", ("w",), 1, 0, id="no connection"),
        pytest.param(("10.0.0.9",), "10.0.0.1", (), 1, 0, id="another machine answers"),
    ],
)
def test_missing_address_fails_only_if_a_node_cannot_reach_it(own, of_worker, cut_off, failures, warnings):
    hosts = {
        "m": MachineReport(True, True, "id", addresses=own),
        "w": MachineReport(False, True, addresses=(of_worker,)),
    }
    now = Observation(hosts, "m", advertised={"id": "10.0.0.1:2377"}, cut_off={"m": cut_off})
    assert len([*check_addresses(Baseline(now), now)]) == failures
    assert len([*find_address_warnings(now)]) == warnings


@pytest.mark.parametrize(
    ("in_original", "in_new", "advice"),
    [
        (True, False, "Keep the swarm of a."),
        (True, True, "Keep the swarm of a."),
        (None, False, "Keep the swarm of a."),
        (False, True, "Keep the swarm of b."),
        (False, False, "Restore or create"),
    ],
)
def test_swarm_with_the_services_is_the_one_to_keep(in_original, in_new, advice):
    hosts = {
        "b": MachineReport(True, True, cluster_id="new", has_services=in_new),
        "a": MachineReport(True, True, cluster_id="id", has_services=in_original),
    }
    baseline = Baseline(Observation({}, state=state("cluster", {})))
    (finding,) = check_one_swarm(baseline, Observation(hosts))
    assert finding.advice.startswith(advice)
    assert [*check_one_swarm(baseline, Observation({**hosts, "b": replace(hosts["b"], swarm="inactive")}))] == []


def test_only_the_last_exit_counts_as_a_crash():
    crash = f'{STARTUP_LINE}\ntime="1" level=panic msg="state.commit 3 is out of range" module=raft\n'
    assert find_crash(crash, running=False) == "panic: state.commit 3 is out of range"
    assert find_crash(f"{crash}{STARTUP_LINE}\nProcessing signal", running=False) == ""
