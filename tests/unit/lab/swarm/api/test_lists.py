"""Conversion of Engine API responses into the client's rows, and of filters into queries."""

import json
from urllib.parse import parse_qs, urlsplit

import pytest

from swarmdrill._internal.lab.swarm.api.lists import CONFIGS, CONTAINERS, NODES, SERVICES, TASKS, Document


def node(**manager_status: object) -> Document:
    """Return a node as the Engine API lists it. A worker has no `ManagerStatus`."""
    document: dict[str, object] = {
        "ID": "n1",
        "Spec": {"Availability": "active", "Role": "manager"},
        "Description": {"Hostname": "manager1", "Engine": {"EngineVersion": "26.1.5"}},
        "Status": {"State": "ready", "Addr": "10.0.0.1"},
    }
    if manager_status:
        document["ManagerStatus"] = manager_status
    return document


@pytest.mark.parametrize(
    ("manager", "status"),
    [
        ({"Leader": True, "Reachability": "reachable"}, "Leader"),
        ({"Reachability": "reachable"}, "Reachable"),
        ({"Leader": False, "Reachability": "unreachable"}, "Unreachable"),
        ({}, ""),
    ],
    ids=["leader", "follower", "unreachable manager", "worker"],
)
def test_node_row_matches_the_clients_format(manager: dict[str, object], status: str) -> None:
    assert json.loads(NODES.format_output([node(**manager)])) == {
        "ID": "n1",
        "Hostname": "manager1",
        "Status": "Ready",
        "Availability": "Active",
        "ManagerStatus": status,
        "EngineVersion": "26.1.5",
    }


def test_missing_field_gives_an_empty_column() -> None:
    output = CONTAINERS.format_output([{"Id": "c1", "Names": ["/own"], "Labels": None}])
    assert json.loads(output) == {"ID": "c1", "Names": "own", "Service": "", "Task": ""}


def test_task_of_a_standalone_container_is_not_listed() -> None:
    running = {"DesiredState": "running", "Status": {"State": "running"}, "NodeID": "n1"}
    service_task = {"ID": "t1", "ServiceID": "s1", "Slot": 2, **running}
    standalone_task = {"ID": "attached", **running}  # a container that is attached to an overlay network
    output = TASKS.format_output([service_task, standalone_task])
    states = {"DesiredState": "Running", "CurrentState": "Running"}
    assert json.loads(output) == {"ID": "t1", "ServiceID": "s1", "Slot": "2", "NodeID": "n1", **states}


def test_listing_of_whole_documents_returns_them_unchanged() -> None:
    endpoint = CONFIGS.full_documents
    assert endpoint.command == "config inspect $(docker config ls --quiet)"
    assert json.loads(endpoint.format_output([{"ID": "c1", "Spec": {"Name": "page"}}])) == {
        "ID": "c1",
        "Spec": {"Name": "page"},
    }


def test_filters_are_encoded_as_json_in_the_query() -> None:
    url = urlsplit(SERVICES.request_path({"label": "a=b c&d"}))
    assert (url.path, parse_qs(url.query)) == ("/services", {"filters": ['{"label": ["a=b c&d"]}']})
    assert SERVICES.request_path({}) == "/services"
