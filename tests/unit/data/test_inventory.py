"""Listing the running containers' stores (volumes and bind mounts), each with its policy: how `data:` in drill.yaml
checks it.

A store is checked by its `files` or by a `query`, or is `excluded` or `unlisted`.
"""

from types import SimpleNamespace

import pytest
import yaml

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.data import inventory
from swarmdrill._internal.data.containers import ContainerMount, RunningContainer
from swarmdrill._internal.judge.state import ClusterState
from swarmdrill._internal.request.compose_file import read_compose
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.drill_file import read_drill

STACK = """
services:
  db: {image: pg, volumes: [{type: volume, source: pg, target: /var/lib/pg}]}
  cache: {image: redis, volumes: [{type: volume, source: cache, target: /data}]}
  web: {image: nginx, volumes: [{type: bind, source: /srv/conf, target: /conf, read_only: true}]}
volumes: {pg: {}, cache: {name: "cache-{{.Task.Slot}}"}}
"""
# (kind, source, target, writable) by service and slot. A name of 64 hex digits is an anonymous volume, and the last
# container belongs to no service.
MOUNTS_BY_TASK = {
    ("app_db", "1"): [("volume", "app_pg", "/var/lib/pg", True), ("volume", "a" * 64, "/var/lib/pg/data", True)],
    ("app_cache", "1"): [("volume", "cache-1", "/data", True)],
    ("app_cache", "2"): [("volume", "cache-2", "/data", True)],
    ("app_web", "1"): [("bind", "/srv/conf", "/conf", False), ("volume", "b" * 64, "/tmp/up", True)],
    ("app_web", "2"): [("bind", "/srv/conf", "/conf", False), ("volume", "c" * 64, "/tmp/up", True)],
    ("", ""): [("volume", "by-hand", "/data", True)],
}
# An anonymous volume is named by its task and target. This one is mounted inside the volume `app_pg`.
NESTED_ANONYMOUS_VOLUME = "app_db:/var/lib/pg/data"


def fake_cluster():
    """Return a cluster of one machine, which runs the containers in `MOUNTS_BY_TASK` and has their volumes."""
    containers, volume_names = [], set()
    for (service, slot), rows in MOUNTS_BY_TASK.items():
        mounts = tuple(ContainerMount(*row) for row in rows)
        containers.append(RunningContainer(f"{service}.{slot}", "node", service, slot, created_at=0, mounts=mounts))
        volume_names |= {mount.source for mount in mounts if mount.kind == "volume"}
    volumes = [{"Name": name, "Driver": "local", "Mountpoint": f"/v/{name}"} for name in volume_names]
    volume_reply = SimpleNamespace(documents=lambda: volumes)
    machine = SimpleNamespace(engine=SimpleNamespace(listed=lambda *_, **__: volume_reply))
    return SimpleNamespace(machines=[machine], on_each=lambda *_: {"node": containers})


@pytest.fixture
def policies_for(tmp_path):
    """Return a function that takes a `data:` section and returns each store's policy by name."""

    def read_policies(data):
        drill = {"version": 1, "stack": "stack.yml", "backup": [{"run": "a"}], "restore": [{"run": "b"}], "data": data}
        (tmp_path / "drill.yaml").write_text(yaml.safe_dump(drill))
        (tmp_path / "stack.yml").write_text(STACK)
        declared = DeclaredData(read_drill(tmp_path / "drill.yaml"), {"app": read_compose(tmp_path / "stack.yml", {})})
        stores = inventory.take_inventory(ClusterState(()), declared, fake_cluster()).stores
        inventory.require_listed_stores(stores, declared)
        return {store.name: store.policy for store in stores}

    return read_policies


def test_every_kind_of_mount_is_a_store(policies_for):
    anonymous = {NESTED_ANONYMOUS_VOLUME, "app_web.1:/tmp/up", "app_web.2:/tmp/up"}
    assert policies_for({}) == dict.fromkeys(
        {"app_pg", "cache-1", "cache-2", "/srv/conf", "by-hand", *anonymous}, "unlisted"
    )


@pytest.mark.parametrize(
    ("data", "listed"),
    [
        pytest.param(
            {"volumes": ["pg"]},
            {"app_pg": "files", NESTED_ANONYMOUS_VOLUME: "files"},
            id="a volume includes the one nested in it",
        ),
        pytest.param(
            {"volumes": ["pg"], "exclude": ["db:/var/lib/pg/data"]},
            {"app_pg": "files", NESTED_ANONYMOUS_VOLUME: "excluded"},
            id="nested volume excluded",
        ),
        pytest.param({"binds": ["/srv/conf"]}, {"/srv/conf": "files"}, id="bind mount"),
        pytest.param(
            {"queries": [{"service": "db", "exec": "q"}]},
            {"app_pg": "query", NESTED_ANONYMOUS_VOLUME: "query"},
            id="a query covers its service's volumes",
        ),
        pytest.param(
            {"queries": [{"service": "db", "exec": "q", "volume": "/var/lib/pg/data"}]},
            {NESTED_ANONYMOUS_VOLUME: "query"},
            id="query for one path",
        ),
        pytest.param(
            {"queries": [{"service": "cache", "exec": "q", "volume": "cache"}]},
            {"cache-1": "query", "cache-2": "query"},
            id="query for a volume per task",
        ),
        pytest.param(
            {"exclude": ["web:/tmp/up"]},
            {"app_web.1:/tmp/up": "excluded", "app_web.2:/tmp/up": "excluded"},
            id="excluded in every task",
        ),
    ],
)
def test_policies_follow_the_data_section(policies_for, data, listed):
    assert {name: policy for name, policy in policies_for(data).items() if policy != "unlisted"} == listed


def test_path_that_no_task_mounts_is_refused(policies_for):
    with pytest.raises(UsageProblem, match="app_db:/typo, but no running task"):
        policies_for({"queries": [{"service": "db", "exec": "q", "volume": "/typo"}]})
