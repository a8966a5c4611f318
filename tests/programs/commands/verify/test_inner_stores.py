"""The files of a store inside another do not show that the outer one is back."""

import json
import subprocess

import pytest

from swarmdrill._internal.agent.file_list import ListRequest, list_files
from swarmdrill._internal.commands.verify.drill.data import classify_files_command
from swarmdrill._internal.commands.verify.drill.inner_stores import list_inner_patterns
from swarmdrill._internal.data.containers import ContainerMount, RunningContainer
from swarmdrill._internal.request.compose_file import read_compose
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.drill_file import read_drill

EMPTY, RESTORED = "0", "2"


def declare(directory, data, keep):
    mounts = {"/site": "site", "/uploads": "site/uploads[1]"}
    volumes = [{"type": "bind", "source": str(directory / path), "target": target} for target, path in mounts.items()]
    (directory / "stack.yml").write_text(json.dumps({"services": {"web": {"image": "nginx", "volumes": volumes}}}))
    steps = {"backup": [{"run": "a"}], "restore": [{"run": "b"}]}
    (directory / "drill.yaml").write_text(
        json.dumps({"stack": "stack.yml", "version": 2, "data": data, "keep": keep} | steps)
    )
    return DeclaredData(read_drill(directory / "drill.yaml"), {"app": read_compose(directory / "stack.yml", {})})


def run(command):
    return subprocess.check_output(["bash", "-c", command], text=True).strip()


@pytest.mark.parametrize("root", ["site", "production"])
@pytest.mark.parametrize(
    ("inner", "has_own_file", "content", "size"),
    [
        ("binds", False, EMPTY, "0 0"),
        ("exclude", False, EMPTY, "0 0"),
        ("keep", False, EMPTY, "0 0"),
        ("binds", True, RESTORED, "1 4"),
        (None, False, RESTORED, "1 5"),
    ],
)
def test_an_inner_store_with_an_entry_is_no_part_of_the_outer_one(tmp_path, root, inner, has_own_file, content, size):
    outer = tmp_path / root
    uploads = outer / "uploads[1]"
    uploads.mkdir(parents=True)
    (uploads / "photo").write_text("photo")
    if has_own_file:
        (outer / "page").write_text("page")
    data = {"binds": ["./site"], "exclude": []}
    data.get(inner, []).append("./site/uploads[1]")
    declared = declare(tmp_path, data, [str(uploads)] if inner == "keep" else [])
    mounts = (ContainerMount("bind", str(outer), "/site", True), ContainerMount("bind", str(uploads), "/uploads", True))
    patterns = list_inner_patterns(str(outer), declared, [RunningContainer("1", "manager1", "app_web", "1", 0, mounts)])
    assert run(classify_files_command(str(outer), (), patterns)) == content
    sizes = [size for _, size, _ in list_files(ListRequest(str(outer), patterns, checksums=False))]
    assert f"{len(sizes)} {sum(sizes)}" == size
