"""A dead VIP or ingress port is named, and a port that never had a listener hides nothing."""

import gzip
from dataclasses import replace
from pathlib import Path

from nightly.databases.__main__ import RECORDINGS
from swarmdrill._internal.judge.network_paths import compare_paths, list_working_load_balancers
from swarmdrill._internal.judge.observation import Baseline, NetworkPath, Observation
from swarmdrill._internal.judge.reasons import Reason
from swarmdrill._internal.judge.recording import read_recordings

VIP = NetworkPath("app_default", "vip", "manager1", "app_db:5432", "app_db", works=True)
UNUSED_PORT = replace(VIP, target="app_db:9187", works=False)
INGRESS = NetworkPath("ingress", "ingress", "manager1", "worker1", "app_web:8000", works=True, published_port=8080)
HEALTHY = (VIP, UNUSED_PORT, INGRESS)


def failures(*paths):
    findings = compare_paths(Baseline(Observation({}, paths=HEALTHY)), paths)
    return [each.text for each in findings if isinstance(each, Reason)]


def test_healthy_load_balancers_are_listed():
    assert failures(*HEALTHY) == []
    assert list_working_load_balancers(HEALTHY) == ["ingress port 8080", "the VIP of app_db"]


def test_dead_ingress_names_the_node_and_the_published_port():
    paths = (replace(INGRESS, works=False), replace(INGRESS, target="manager1"))
    assert failures(*paths) == ["Traffic fails on network ingress: port 8080 of app_web on worker1 (from manager1)"]
    assert list_working_load_balancers(paths) == []


def test_ingress_path_without_a_recorded_port_names_the_nodes():
    old = replace(INGRESS, works=False, published_port=0)
    assert failures(old) == ["Traffic fails on network ingress: manager1 -> worker1 (ingress)"]


def test_dead_vip_fails_after_its_client_has_moved():
    moved = (replace(each, source="worker1", works=False) for each in (VIP, UNUSED_PORT))
    assert failures(*moved) == ["Traffic fails on network app_default: the VIP of app_db, port 5432 (from worker1)"]


def read_restore(file):
    (recording,) = read_recordings(gzip.decompress(file.read_bytes()))
    return recording.checkpoints[-1]


def test_good_drill_on_virtual_machines_tests_vips_whose_image_declares_no_port():
    paths = read_restore(RECORDINGS / "load-balanced.json.gz").observation.paths
    assert list_working_load_balancers(paths) == ["ingress port 8080", "the VIP of app_db", "the VIP of app_web"]


def test_ingress_that_died_on_one_virtual_machine_is_named():
    """The drill `load-balanced`, with `break-network ingress` on worker1. The database's task was restarting too."""
    found = read_restore(Path(__file__).with_name("dead-ingress.json.gz")).assess().failures
    assert {each.subject for each in found} == {"ingress", "app_db"}
    assert ("port 8080 of app_web on worker1 (from manager1, worker1)",) in [each.evidence for each in found]
