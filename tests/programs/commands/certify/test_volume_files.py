"""The data checks tell a damaged restore from an application's own writes, on real scratch directories.

A scan lists a volume's files with their checksums (a manifest). `compare` matches a scan after the restore against
earlier ones. Files that were modified after the tasks were created may be the application's own writes.
"""

import subprocess
import time
from types import SimpleNamespace

import pytest

from swarmdrill._internal.judge.data import check_data, damage_kind
from swarmdrill._internal.judge.data_model import DataBaseline, DataState, NodeCopy, Store
from swarmdrill._internal.judge.observation import Baseline, Observation
from swarmdrill._internal.judge.reasons import Reason
from swarmdrill._internal.pipeline.data import nodes
from swarmdrill._internal.pipeline.data.manifests import ReferenceManifests, compare


@pytest.fixture
def volume(tmp_path, monkeypatch):
    """Return a volume with a few files.

    `run(line)` runs a shell command in it. `scan(marker)` writes any `marker` text to .swarmdrill-marker, which
    identifies the backup, and returns the path of the volume's manifest.
    """

    def stream(command, *, stdin, stdout, timeout):
        stdout.write_bytes(subprocess.check_output(["bash", "-c", command], input=stdin.encode(), timeout=timeout))

    def scan(marker="", **options):
        machine, markers = SimpleNamespace(name="node", shell=SimpleNamespace(stream=stream)), {path: marker}
        manifests = nodes.run_volume_files(
            machine, [path], tmp_path / "lists", markers=markers if marker else {}, **options
        )
        return manifests[path][1]

    def run(line):
        subprocess.run(["bash", "-ec", f"mkdir -p volume; cd volume; {line}"], cwd=tmp_path, check=True)

    path = str(tmp_path / "volume")
    monkeypatch.setattr(nodes, "CHECKSUM_CACHE", str(tmp_path / "cache"))
    run(r"mkdir dir ../outside; echo planted | tee planted log a.tmp $'\xff\n#' ../outside/file; ln -s ../outside link")
    return SimpleNamespace(scan=scan, run=run)


@pytest.mark.parametrize(
    ("restore", "application", "cause"),
    [
        ("touch planted new; rm a.tmp; echo 1 > log; rm ../outside/file", ":", None),
        (":", "echo more >> planted", None),
        ("echo more >> planted", ":", "data-changed"),
        ("rm planted", "echo another > planted", "data-changed"),
        ("ln -sfn elsewhere/far link", ":", "data-changed"),
        ("find . -mindepth 1 -delete", ":", "data-empty"),
        ("find . -mindepth 1 -delete", "echo planted > planted", "data-empty"),
        ("rm .swarmdrill-marker", ":", "data-missing"),
        ("rm log", ":", "data-missing"),
        ("rmdir dir", ":", "data-missing"),
        (":", "truncate -s 2 planted", "data-truncated"),
        ("rm ledger", "date >> ledger", "data-truncated"),
        ("truncate -s 9K ledger", "date >> ledger", "data-truncated"),
        (":", "date >> ledger; echo 1 > compacted", None),
        ("truncate -s 0 log", ":", "data-truncated"),
        ("printf first > .swarmdrill-marker", ":", "data-stale"),
        ("chmod 711 log", ":", "data-wrong-owner"),
    ],
)
def test_damage_is_told_apart_from_the_applications_own_writes(volume, restore, application, cause):
    """`restore` changes the volume before its tasks are created, and `application` afterwards; `:` does nothing."""
    volume.run("truncate -s 20K ledger compacted")
    # Scan before each of the two backups. Then the application appends to two files and shrinks a third.
    earlier, before = volume.scan("first"), volume.scan("second", ignore_patterns=["*.tmp"])
    volume.run("echo more | tee -a log ledger; truncate -s 19K compacted")
    reference = ReferenceManifests(before, earlier, (volume.scan(),))
    volume.run(restore)
    tasks_created_at = time.time()
    volume.run(f"sleep 0.02; {application}")  # file times lag by up to a clock tick
    copy = NodeCopy("v", "node", ("db",), files={"node": compare(reference, volume.scan(), tasks_created_at)})
    observation = Observation({}, data=DataState((copy,)))
    # The baseline lists the same volume, "v", which the service db mounts and which is checked by its files.
    baseline = Baseline(observation, data=DataBaseline((Store("volume", "v", "", "files"),), (copy,), survived={}))
    assert [each.cause for each in check_data(baseline, observation) if isinstance(each, Reason)] == (
        [cause] if cause else []
    )
    # The files' names and contents must not appear in the results.
    assert "planted" not in repr(observation) + before.read_text()


def test_growing_file_restored_from_the_previous_backup_counts_as_truncated(volume):
    scans = []
    for size in ("10K", "20K", "30K", "10K"):
        volume.run(f"truncate -s {size} ledger")
        scans.append(volume.scan())
    earlier, before, during, restored = scans
    groups = compare(ReferenceManifests(before, earlier, (during,)), restored, time.time())
    assert [*filter(None, map(damage_kind, groups))] == ["data-truncated"]


def test_marking_and_wiping_follow_no_link(volume, tmp_path):
    volume.run("ln -s ../outside/file .swarmdrill-marker")
    volume.scan("marker")
    volume.scan(wipe=True)
    assert ([*(tmp_path / "volume").iterdir()], (tmp_path / "outside" / "file").read_text()) == ([], "planted\n")


@pytest.mark.parametrize(
    ("application", "replaced", "lost"),
    [
        ("rm aof.1.base aof.1.incr; touch aof.2.base aof.2.incr; echo 2 > manifest", 3, 0),
        ("rm photo1 photo2; touch photo3", 0, 2),
        ("rm photo1; touch dir/photo3 other", 0, 1),
    ],
)
def test_rotated_files_are_told_apart_from_lost_ones(volume, application, replaced, lost):
    """A file counts as `replaced` if the application rewrote it, or rotated it to a name with another number."""
    volume.run("echo 1 | tee aof.1.base aof.1.incr manifest photo1 photo2")
    before, started = volume.scan(), time.time()
    volume.run(f"sleep 0.02; {application}")
    changed = [each for each in compare(ReferenceManifests(before), volume.scan(), started) if each.content != "same"]
    assert sum(each.count for each in changed if each.replaced) == replaced
    assert sum(each.count for each in changed if not each.replaced) == lost


def test_disasters_writes_are_not_attributed_to_the_application(volume):
    before, started = volume.scan(), time.time()
    volume.run("sleep 0.02; echo encrypted > planted")
    groups = compare(ReferenceManifests(before, after_damage=volume.scan()), volume.scan(), started)
    assert [(damage_kind(each), each.replaced) for each in groups if damage_kind(each)] == [("data-changed", False)]
