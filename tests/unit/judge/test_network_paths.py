"""A dead VIP or ingress port is named, and a port that never had a listener hides nothing."""

import gzip
from dataclasses import replace

from nightly.databases.cases import RECORDINGS
from swarmdrill._internal.judge.network_paths import compare_paths, list_working_load_balancers
from swarmdrill._internal.judge.observation import Baseline, NetworkPath, Observation
from swarmdrill._internal.judge.reasons import Reason
from swarmdrill._internal.judge.recording import read_recordings

VIP = NetworkPath("app_default", "vip", "manager1", "app_db:5432", "app_db", works=True)
UNUSED_PORT = replace(VIP, target="app_db:9187", works=False)
INGRESS = NetworkPath("ingress", "ingress", "manager1", "worker1", "app_web:8000", works=True, published_port=8080)
HEALTHY = (VIP, UNUSED_PORT, INGRESS)
BASELINE = Baseline(Observation({}, paths=HEALTHY))


def failures(*paths):
    findings = compare_paths(BASELINE, paths)
    return [each.text for each in findings if isinstance(each, Reason)]


def test_healthy_load_balancers_are_listed():
    assert failures(*HEALTHY) == []
    assert list_working_load_balancers(BASELINE, HEALTHY) == ["ingress port 8080", "the VIP of app_db"]


def test_dead_ingress_names_the_node_and_the_published_port():
    paths = (replace(INGRESS, works=False), replace(INGRESS, target="manager1"))
    assert failures(*paths) == ["Traffic fails on network ingress: port 8080 of app_web on worker1 (from manager1)"]
    assert list_working_load_balancers(BASELINE, paths) == []


def test_ingress_path_without_a_recorded_port_names_the_nodes():
    old = replace(INGRESS, works=False, published_port=0)
    assert failures(old) == ["Traffic fails on network ingress: manager1 -> worker1 (ingress)"]


def test_dead_vip_fails_after_its_client_has_moved():
    moved = (replace(each, source="worker1", works=False) for each in (VIP, UNUSED_PORT))
    assert failures(*moved) == ["Traffic fails on network app_default: the VIP of app_db, port 5432 (from worker1)"]


def test_vip_that_could_not_be_tried_again_is_listed_as_not_checked():
    assert [*compare_paths(BASELINE, (VIP, INGRESS))] == []
    assert [each.what for each in compare_paths(BASELINE, (INGRESS,))] == ["the VIP of app_db"]


def test_vip_with_one_dead_port_is_not_listed_as_working():
    assert list_working_load_balancers(BASELINE, (replace(VIP, works=False), replace(UNUSED_PORT, works=True))) == []


def read_restore(file):
    (recording,) = read_recordings(gzip.decompress(file.read_bytes()))
    return recording.checkpoints[-1]


def test_good_drill_on_virtual_machines_tests_vips_whose_image_declares_no_port():
    restored = read_restore(RECORDINGS / "load-balanced.json.gz")
    working = list_working_load_balancers(restored.baseline, restored.observation.paths)
    assert working == ["ingress port 8080", "the VIP of app_db", "the VIP of app_web"]


def test_ingress_that_died_on_one_virtual_machine_is_named():
    (failure,) = read_restore(RECORDINGS / "ingress-dead-on-one-node.json.gz").assess().failures
    assert failure.evidence == ("port 8080 of app_web on worker1 (from manager1, worker1)",)


def test_vip_that_died_on_a_virtual_machine_is_named():
    (failure,) = read_restore(RECORDINGS / "vip-dead.json.gz").assess().failures
    assert failure.evidence == ("the VIP of app_db, port 6379 (from manager1)",)
