"""Volumes and host paths that name one export get one share."""

import pytest
import yaml

from swarmdrill._internal.execution.carried_stacks import render_shared_stacks
from swarmdrill._internal.request.compose_file import read_compose
from swarmdrill._internal.request.drill_file import Drill
from swarmdrill._internal.request.stacks.shares import plan_shares

ISOLATED, OPEN = {"network": "isolated"}, {"network": "open"}
SAME = {"shares": [{"path": "/mnt/nas/", "export": "NAS.invalid:/tank"}]}
HIDDEN = "/run/swarmdrill-exports/nas.invalid"


def nfs(directory, options="addr=nas.invalid"):
    return {"driver_opts": {"type": "nfs", "o": options, "device": f":{directory}"}}


def plan(directory, lab, **volumes):
    mounts = [{"type": "volume", "source": key, "target": f"/{key}"} for key in volumes]
    file = directory / "compose.yaml"
    file.write_text(yaml.safe_dump({"services": {"web": {"image": "a:${TAG}", "volumes": mounts}}, "volumes": volumes}))
    stacks = {"app": read_compose(file, {})}
    drill = Drill.model_validate({"version": 1, "stack": file.name, "procedure": "p", "lab": lab})
    return plan_shares(drill, stacks), stacks


@pytest.mark.parametrize(
    ("lab", "volume", "path"),
    [
        (ISOLATED, nfs("/tank/a"), f"{HIDDEN}/tank/a"),
        (ISOLATED, nfs("/../../a/"), f"{HIDDEN}/a"),
        (ISOLATED, {"driver_opts": {"type": "cifs", "device": r"\\user:secret@nas.invalid\a\b"}}, f"{HIDDEN}/a/b"),
        (ISOLATED | {"allow": ["nas.invalid:2049"]}, nfs("/tank/a"), None),
        (ISOLATED, {}, None),
        (OPEN, nfs("/tank/a"), None),
        (OPEN | SAME, nfs("/tank/a"), "/mnt/nas/a"),
        (OPEN | SAME, nfs("/tanker"), None),
        (OPEN | SAME, nfs("/tank/a", "addr=other.invalid"), None),
        (OPEN | {"shares": [{"volume": "data", "path": "/mnt/data"}]}, {"external": True}, "/mnt/data"),
    ],
)
def test_the_path_of_a_volume(tmp_path, lab, volume, path):
    planned, _ = plan(tmp_path, lab, data=volume)
    assert [each.path for each in planned.volumes] == ([path] if path else [])


def test_nested_exports_are_one_share(tmp_path):
    planned, _ = plan(tmp_path, ISOLATED, a=nfs("/tank/a"), b=nfs("/tank", "addr=nas.invalid,ro"), c=nfs("/etc"))
    assert [(each.name, each.client_path) for each in planned.shares] == [
        ("nas.invalid:/etc", ""),
        ("nas.invalid:/tank", "/tank"),
    ]
    assert [each.driver_opts["o"] for each in planned.volumes] == ["bind", "bind,ro", "bind"]


def test_a_carried_stack_changes_only_in_its_shared_volumes(tmp_path):
    planned, stacks = plan(tmp_path, OPEN | SAME, data=nfs("/tank/a") | {"name": "kept"}, local={})
    ((file, text),) = render_shared_stacks(stacks, planned)
    expected = yaml.safe_load(file.read_text())
    expected["volumes"]["data"] |= {"driver": "local", "driver_opts": planned.volumes[0].driver_opts}
    assert yaml.safe_load(text) == expected
