"""The age of a mount of one file, and the warning about a missing marker, on real scratch directories."""

import subprocess
import time
from dataclasses import replace
from types import SimpleNamespace

import pytest

from swarmdrill._internal.data import nodes
from swarmdrill._internal.data.hidden_files import was_restored_without_hidden_files
from swarmdrill._internal.data.manifests import ReferenceManifests, group_files
from swarmdrill._internal.data.restore_record import DataReading, RestoreRecord
from swarmdrill._internal.data.restore_timeline import Period
from swarmdrill._internal.data.store_use import StoreUse
from swarmdrill._internal.judge.data_age import is_store_age_unknown
from swarmdrill._internal.judge.data_model import DataBaseline, DataState, NodeCopy, Store
from swarmdrill._internal.judge.observation import Baseline, Observation

STORE, COPY = Store("bind", "data", "", "files"), NodeCopy("data", "node", services=("web",))


def stream(command, *, stdin, stdout, timeout):
    with stdout.open("wb") as file:
        subprocess.run(["bash", "-c", command], input=stdin.encode(), stdout=file, timeout=timeout, check=True)


@pytest.fixture
def scan_after(tmp_path):
    def scan(commands, *, marks=False):
        subprocess.run(["bash", "-ec", commands], cwd=tmp_path, check=True)
        node, path = SimpleNamespace(name="node", shell=SimpleNamespace(stream=stream)), str(tmp_path / "data")
        markers = {path: "marker"} if marks else {}
        results = nodes.run_volume_files_script(
            node, [path], tmp_path / "lists", markers=markers, with_paths=True, with_use=True
        )
        status, manifest = results[path]
        return nodes.Scan(COPY, manifest, use=StoreUse.parse(status.partition("\t")[2]))

    return scan


WITHOUT_TIME = "tar -xOf 2.tar > data; touch -d '1 minute' data"


@pytest.mark.parametrize(
    ("change", "restore", "opened_only_last_backup", "is_known"),
    [
        pytest.param(":", "tar -xf 2.tar", False, True, id="the time of the last backup"),
        pytest.param(":", "tar -xf 1.tar", False, False, id="the time of an earlier backup"),
        pytest.param(":", "tar -xf 1.tar", True, False, id="an earlier copy inside the last backup"),
        pytest.param(":", WITHOUT_TIME, False, False, id="the time of the restore"),
        pytest.param(":", WITHOUT_TIME, True, True, id="only the last archive was opened"),
        pytest.param("echo b > data", WITHOUT_TIME, False, True, id="new content"),
    ],
)
def test_one_file_needs_evidence_of_its_age(scan_after, change, restore, opened_only_last_backup, is_known):
    previous = scan_after("echo a > data; touch -d '1 hour ago' data; tar -cf 1.tar data")
    last = scan_after(change, marks=True)
    restored = scan_after(f"tar -cf 2.tar data; : > data; {restore}")
    reference = ReferenceManifests(last.manifest, previous.manifest, use=last.use)
    groups = tuple(group_files(reference, restored.manifest, time.time(), {}))
    state = DataState((replace(COPY, files={"node": groups}),), opened_only_last_backup=opened_only_last_backup)
    baseline = Baseline(Observation({}), data=DataBaseline((STORE,), (COPY,), survived={}))
    assert is_store_age_unknown(STORE, baseline, Observation({}, data=state)) is not is_known


def test_each_backup_gives_one_file_another_time_and_never_an_earlier_one(scan_after):
    began = time.time()
    first, second = scan_after("echo a > data", marks=True), scan_after(":", marks=True)
    assert began <= first.use.stamp < second.use.stamp
    assert scan_after(":").use.stamp is None


@pytest.mark.parametrize(
    ("before_restore", "restore", "is_task_stopped", "warns"),
    [
        pytest.param(":", "cp -a backup/* data", False, True, id="a glob"),
        pytest.param(":", "cp -r backup/* data", True, True, id="a glob that keeps no times"),
        pytest.param(":", "cp -a backup/* backup/.env data", False, False, id="dot files by name"),
        pytest.param(":", "echo a > data/photo", False, False, id="written by the running application"),
        pytest.param("cp -a backup/photo data", ":", True, False, id="filled by the image"),
    ],
)
def test_only_copied_files_suggest_that_dot_files_are_skipped(
    scan_after, before_restore, restore, is_task_stopped, warns
):
    backup = scan_after(
        "mkdir data; echo a | tee data/photo data/.env; touch -d '1 hour ago' data/* data/.env", marks=True
    )
    unrestored = scan_after(f"mv data backup; mkdir data; {before_restore}")
    restored = replace(scan_after(restore), started_at=time.time() + (60 if is_task_stopped else -60))
    record = RestoreRecord([DataReading(Period(), {("data", "node"): unrestored.manifest})], Period())
    assert was_restored_without_hidden_files(ReferenceManifests(backup.manifest), restored, record) is warns
