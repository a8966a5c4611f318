"""The data checks tell a damaged restore from an application's own writes, on real scratch directories.

A scan lists a volume's files with their checksums (a manifest). `compare` matches a scan after the restore against
earlier ones. Files that were modified after the tasks were created may be the application's own writes.
The marker is a file that the drill adds before each backup. Its content shows which backup was restored.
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
        machine = SimpleNamespace(name="node", shell=SimpleNamespace(stream=stream))
        markers = {path: marker} if marker else {}
        results = nodes.run_volume_files_script(machine, [path], tmp_path / "lists", markers=markers, **options)
        _status, manifest = results[path]
        return manifest

    def run(line):
        subprocess.run(["bash", "-ec", f"mkdir -p volume; cd volume; {line}"], cwd=tmp_path, check=True)

    path = str(tmp_path / "volume")
    monkeypatch.setattr(nodes, "CHECKSUM_CACHE", str(tmp_path / "cache"))
    run("mkdir dir ../outside; ln -s ../outside link")  # an empty directory, and a link that leads out of the volume
    # The word "planted" is the text of every file and the name of the first, so that a leak of either is easy to find.
    # The fourth file has a name that is not UTF-8 and contains a line break.
    run(r"echo planted | tee planted log a.tmp $'\xff\n#' ../outside/file")
    return SimpleNamespace(scan=scan, run=run)


@pytest.mark.parametrize(
    ("restore", "application", "cause"),
    [
        pytest.param(
            "touch planted new; rm a.tmp; echo 1 > log; rm ../outside/file",
            ":",
            None,
            id="restore differs only in changing, ignored or outside files",
        ),
        pytest.param(":", "echo more >> planted", None, id="application appends"),
        pytest.param("echo more >> planted", ":", "data-changed", id="restore appends to a constant file"),
        pytest.param("rm planted", "echo another > planted", "data-changed", id="application recreates a lost file"),
        pytest.param("ln -sfn elsewhere/far link", ":", "data-changed", id="link points elsewhere"),
        pytest.param("find . -mindepth 1 -delete", ":", "data-empty", id="volume is empty"),
        pytest.param(
            "find . -mindepth 1 -delete",
            "echo planted > planted",
            "data-empty",
            id="application refills an empty volume",
        ),
        pytest.param("rm .swarmdrill-marker", ":", "data-missing", id="marker is lost"),
        pytest.param("rm log", ":", "data-missing", id="changing file is lost"),
        pytest.param("rmdir dir", ":", "data-missing", id="directory is lost"),
        pytest.param(":", "truncate -s 2 planted", "data-truncated", id="constant file is truncated"),
        pytest.param("rm ledger", "date >> ledger", "data-truncated", id="application recreates a growing file"),
        pytest.param(
            "truncate -s 9K ledger", "date >> ledger", "data-truncated", id="application appends to a truncated file"
        ),
        pytest.param(":", "date >> ledger; echo 1 > compacted", None, id="application appends and compacts"),
        pytest.param("truncate -s 0 log", ":", "data-truncated", id="growing file is emptied"),
        pytest.param("printf first > .swarmdrill-marker", ":", "data-stale", id="marker is from the first backup"),
        pytest.param("chmod 711 log", ":", "data-wrong-owner", id="mode is changed"),
    ],
)
def test_damage_is_told_apart_from_the_applications_own_writes(volume, restore, application, cause):
    """`restore` changes the volume before its tasks are created, and `application` afterwards; `:` does nothing.

    `cause` is the expected finding. What a file may do depends on how it behaved around the backup:

        planted    constant: the application may append to it, but the restore may not change it
        log        small and growing: its content may differ, but it may not vanish or be emptied
        ledger     large and growing: it may not shrink either
        compacted  has shrunk before, so it may shrink again
        a.tmp      ignored
    """
    volume.run("truncate -s 20K ledger compacted")
    # Scan before each of the two backups. Then the application appends to two files and shrinks a third.
    before_first_backup = volume.scan(marker="first")
    before_backup = volume.scan(marker="second", ignore_patterns=["*.tmp"])
    volume.run("echo more | tee -a log ledger; truncate -s 19K compacted")
    reference = ReferenceManifests(
        before_backup, before_previous_backup=before_first_backup, later_scans=(volume.scan(),)
    )

    volume.run(restore)
    tasks_created_at = time.time()
    volume.run(f"sleep 0.02; {application}")  # file times lag by up to a clock tick

    file_groups = compare(reference, volume.scan(), tasks_created_at)
    # Wrap the comparison in an observation of one volume, "v", on one node, as `check_data` expects.
    copy = NodeCopy(store="v", machine="node", services=("db",), files={"node": file_groups})
    observation = Observation(hosts={}, data=DataState((copy,)))
    store = Store("volume", name="v", path="", policy="files")
    baseline = Baseline(observation, data=DataBaseline((store,), (copy,), survived={}))  # no copy survived
    causes = [each.cause for each in check_data(baseline, observation) if isinstance(each, Reason)]
    assert causes == ([cause] if cause else [])
    # The files' names and contents must not appear in the results.
    assert "planted" not in repr(observation) + before_backup.read_text()


def test_growing_file_restored_from_the_previous_backup_counts_as_truncated(volume):
    """The file grows from scan to scan, and is then restored with the size that it had before the first backup."""
    scans = []
    for size in ("10K", "20K", "30K", "10K"):
        volume.run(f"truncate -s {size} ledger")
        scans.append(volume.scan())
    before_first_backup, before_backup, after_backup, restored = scans
    reference = ReferenceManifests(
        before_backup, before_previous_backup=before_first_backup, later_scans=(after_backup,)
    )
    groups = compare(reference, restored, time.time())
    assert [damage_kind(group) for group in groups if damage_kind(group)] == ["data-truncated"]


def test_marking_and_wiping_follow_no_link(volume, tmp_path):
    volume.run("ln -s ../outside/file .swarmdrill-marker")
    volume.scan(marker="marker")
    volume.scan(wipe=True)
    assert [*(tmp_path / "volume").iterdir()] == []
    assert (tmp_path / "outside" / "file").read_text() == "planted\n"


@pytest.mark.parametrize(
    ("application", "replaced", "lost"),
    [
        pytest.param(
            "rm aof.1.base aof.1.incr; touch aof.2.base aof.2.incr; echo 2 > manifest",
            3,  # two rotated files, and the rewritten `manifest`
            0,
            id="Redis rotates its files",
        ),
        pytest.param("rm photo1 photo2; touch photo3", 0, 2, id="two files vanish and one appears"),
        pytest.param("rm photo1; touch dir/photo3 other", 0, 1, id="a similar name in another directory"),
    ],
)
def test_rotated_files_are_told_apart_from_lost_ones(volume, application, replaced, lost):
    """A file counts as `replaced` if the application rewrote it, or rotated it to a name with another number.

    Vanished files count as rotated only if at least as many appeared whose paths are the same except for numbers.
    """
    volume.run("echo 1 | tee aof.1.base aof.1.incr manifest photo1 photo2")
    before_backup = volume.scan()
    tasks_created_at = time.time()
    volume.run(f"sleep 0.02; {application}")
    groups = compare(ReferenceManifests(before_backup), volume.scan(), tasks_created_at)
    changed = [each for each in groups if each.content != "same"]
    assert sum(each.count for each in changed if each.replaced) == replaced
    assert sum(each.count for each in changed if not each.replaced) == lost


def test_disasters_writes_are_not_attributed_to_the_application(volume):
    """The file is newer than the tasks, like an application's write, but is still as the disaster left it."""
    before_backup = volume.scan()
    tasks_created_at = time.time()
    volume.run("sleep 0.02; echo encrypted > planted")
    groups = compare(ReferenceManifests(before_backup, after_damage=volume.scan()), volume.scan(), tasks_created_at)
    (damaged,) = (each for each in groups if damage_kind(each))
    assert damage_kind(damaged) == "data-changed"
    assert damaged.replaced is False
