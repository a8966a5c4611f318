"""The data checks tell a damaged restore from an application's own writes, on real scratch directories.

A scan lists a volume's files with their checksums (a manifest). `compare` matches a scan after the restore against
earlier ones, and returns groups of files that have the same result. A group's `content` is "same" if its files are
unchanged. `damage_kind(group)` names its damage, if any, such as "data-truncated".

Files that were modified after the tasks were created may be the application's own writes.
The marker is a file that the drill adds before each backup. Its content shows which backup was restored.
"""

import subprocess
import time
from dataclasses import dataclass, replace
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from swarmdrill._internal.data import nodes
from swarmdrill._internal.data.damage import files as damaged_files
from swarmdrill._internal.data.manifests import ReferenceManifests, group_files
from swarmdrill._internal.judge.data import check_data, damage_kind
from swarmdrill._internal.judge.data_model import DataBaseline, DataState, FileGroup, NodeCopy, Store
from swarmdrill._internal.judge.database_model import Contents, Database, DatabaseState
from swarmdrill._internal.judge.observation import Baseline, Observation
from swarmdrill._internal.judge.reasons import Reason

NO_CHANGE = ":"  # the shell command that does nothing


def compare(reference, manifest, tasks_created_at):
    return tuple(group_files(reference, manifest, tasks_created_at, {}))


@dataclass(frozen=True)
class Volume:
    """A scratch directory that stands for a Docker volume."""

    path: Path

    def run(self, shell_code: str) -> None:
        """Run shell code in the volume."""
        subprocess.run(["bash", "-ec", shell_code], cwd=self.path, check=True)

    def run_as_application(self, shell_code: str) -> float:
        """Pretend that the tasks are created now and then run `shell_code`. Return their creation time."""
        tasks_created_at = time.time()
        self.run(f"sleep 0.02; {shell_code}")  # file times lag by up to a clock tick
        return tasks_created_at

    def scan(self, marker: str = "", **options: Any) -> Path:
        """Return the path of a new manifest of the volume. Any `marker` is first written to .swarmdrill-marker.

        The `options` are `ignore_patterns` (files to leave out) and `wipe` (empty the volume, as a disaster does).
        """
        this_host: Any = SimpleNamespace(name="node", shell=SimpleNamespace(stream=stream_locally))
        path = str(self.path)
        markers = {path: marker} if marker else {}
        manifests_directory = self.path.parent / "lists"
        results = nodes.run_volume_files_script(this_host, [path], manifests_directory, markers=markers, **options)
        _status, manifest = results[path]
        return manifest


def stream_locally(command: str, *, stdin: str, stdout: Path, timeout: float) -> None:
    """Run a node's shell command on this host instead, and write its output to the file `stdout`."""
    stdout.write_bytes(subprocess.check_output(["bash", "-c", command], input=stdin.encode(), timeout=timeout))


@pytest.fixture
def volume(tmp_path, monkeypatch):
    """Return a volume with four files, an empty directory, and a link that leads out of the volume."""
    monkeypatch.setattr(nodes, "CHECKSUM_CACHE", str(tmp_path / "cache"))
    volume = Volume(tmp_path / "volume")
    volume.path.mkdir()
    volume.run("mkdir dir ../outside; ln -s ../outside link")
    # The word "planted" is the text of every file and the name of the first, so that a leak of either is easy to find.
    # The fourth file has a name that is not UTF-8 and contains a line break.
    volume.run(r"echo planted | tee planted log a.tmp $'\xff\n#' ../outside/file")
    return volume


def observe_volume(file_groups: tuple[FileGroup, ...]) -> tuple[Baseline, Observation]:
    """Return the arguments of `check_data` for a swarm with one volume on one node, whose files compare like this."""
    copy = NodeCopy(store="v", machine="node", services=("db",), files={"node": file_groups})
    observation = Observation(hosts={}, data=DataState((copy,)))
    store = Store("volume", name="v", path="", policy="files")
    data_baseline = DataBaseline((store,), (copy,), survived={})  # no copy survived the disaster
    return Baseline(observation, data=data_baseline), observation


@pytest.mark.parametrize(
    ("restore_changes", "application_writes", "cause"),
    [
        pytest.param(
            "touch planted new; rm a.tmp; echo 1 > log; rm ../outside/file",
            NO_CHANGE,
            None,
            id="restore differs only in changing, ignored or outside files",
        ),
        pytest.param(NO_CHANGE, "echo more >> planted", None, id="application appends"),
        pytest.param("echo more >> planted", NO_CHANGE, "data-changed", id="restore appends to a constant file"),
        pytest.param("rm planted", "echo another > planted", "data-changed", id="application recreates a lost file"),
        pytest.param("ln -sfn elsewhere/far link", NO_CHANGE, "data-changed", id="link points elsewhere"),
        pytest.param("find . -mindepth 1 -delete", NO_CHANGE, "data-empty", id="volume is empty"),
        pytest.param(
            "find . -mindepth 1 -delete",
            "echo planted > planted",
            "data-empty",
            id="application refills an empty volume",
        ),
        pytest.param("rm .swarmdrill-marker", NO_CHANGE, "data-missing", id="marker is lost"),
        pytest.param("rm log", NO_CHANGE, "data-missing", id="changing file is lost"),
        pytest.param("rmdir dir", NO_CHANGE, None, id="empty directory is lost, which only warns"),
        pytest.param(NO_CHANGE, "truncate -s 2 planted", "data-truncated", id="constant file is truncated"),
        pytest.param("rm ledger", "date >> ledger", "data-truncated", id="application recreates a growing file"),
        pytest.param(
            "truncate -s 9K ledger", "date >> ledger", "data-truncated", id="application appends to a truncated file"
        ),
        pytest.param(NO_CHANGE, "date >> ledger; echo 1 > compacted", None, id="application appends and compacts"),
        pytest.param("truncate -s 0 log", NO_CHANGE, "data-truncated", id="growing file is emptied"),
        pytest.param(
            "printf first > .swarmdrill-marker", NO_CHANGE, "data-stale", id="marker is from the first backup"
        ),
        pytest.param("chmod 711 log", NO_CHANGE, "data-wrong-owner", id="mode is changed"),
    ],
)
def test_damage_is_told_apart_from_the_applications_own_writes(volume, restore_changes, application_writes, cause):
    """The shell code `restore_changes` runs before the tasks are created, and `application_writes` afterwards.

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
    after_backup = volume.scan()
    reference = ReferenceManifests(
        before_backup, before_previous_backup=before_first_backup, later_scans=(after_backup,)
    )

    volume.run(restore_changes)
    tasks_created_at = volume.run_as_application(application_writes)

    after_restore = volume.scan()
    file_groups = compare(reference, after_restore, tasks_created_at)
    baseline, observation = observe_volume(file_groups)
    causes = [each.cause for each in check_data(baseline, observation) if isinstance(each, Reason)]
    assert causes == ([cause] if cause else [])
    # The files' names and contents must not appear in the results.
    assert "planted" not in repr(observation) + before_backup.read_text()


def test_growing_file_restored_from_the_previous_backup_counts_as_truncated(volume):
    """The file grows from scan to scan, and is then restored with the size that it had before the first backup."""

    def scan_with_ledger_of(size: str) -> Path:
        volume.run(f"truncate -s {size} ledger")
        return volume.scan()

    before_first_backup = scan_with_ledger_of("10K")
    before_backup = scan_with_ledger_of("20K")
    after_backup = scan_with_ledger_of("30K")
    restored = scan_with_ledger_of("10K")
    reference = ReferenceManifests(
        before_backup, before_previous_backup=before_first_backup, later_scans=(after_backup,)
    )
    tasks_created_at = time.time()  # after every write, so none can be the application's
    groups = compare(reference, restored, tasks_created_at)
    assert [damage_kind(group) for group in groups if damage_kind(group)] == ["data-truncated"]


def test_marking_and_wiping_follow_no_link(volume, tmp_path):
    """Neither writing the marker nor emptying the volume may change a file outside it that a link points to."""
    volume.run("ln -s ../outside/file .swarmdrill-marker")
    volume.scan(marker="marker")
    volume.scan(wipe=True)
    assert [*(tmp_path / "volume").iterdir()] == []
    assert (tmp_path / "outside" / "file").read_text() == "planted\n"


@pytest.mark.parametrize(
    ("application_writes", "replaced", "lost"),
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
def test_rotated_files_are_told_apart_from_lost_ones(volume, application_writes, replaced, lost):
    """A file counts as `replaced` if the application rewrote it, or rotated it to a name with another number.

    Vanished files count as rotated only if at least as many appeared whose paths are the same except for numbers.
    """
    volume.run("echo 1 | tee aof.1.base aof.1.incr manifest photo1 photo2")
    before_backup = volume.scan()
    tasks_created_at = volume.run_as_application(application_writes)
    groups = compare(ReferenceManifests(before_backup), volume.scan(), tasks_created_at)
    changed = [each for each in groups if each.content != "same"]
    assert sum(each.count for each in changed if each.replaced) == replaced
    assert sum(each.count for each in changed if not each.replaced) == lost


def test_disasters_writes_are_not_attributed_to_the_application(volume):
    """The file is newer than the tasks, like an application's write, but is still as the disaster left it."""
    before_backup = volume.scan()
    tasks_created_at = time.time()
    volume.run("sleep 0.02; echo encrypted > planted")  # the disaster
    after_disaster = volume.scan()
    after_restore = volume.scan()  # the restore has changed nothing
    groups = compare(ReferenceManifests(before_backup, after_damage=after_disaster), after_restore, tasks_created_at)
    (damaged,) = (each for each in groups if damage_kind(each))
    assert damage_kind(damaged) == "data-changed"
    assert damaged.replaced is False


@pytest.mark.parametrize(
    ("restore", "application", "was_emptied", "causes"),
    [
        ("echo planted > log", NO_CHANGE, True, ["data-stale"]),
        ("echo planted > log", NO_CHANGE, False, []),
        ("echo other > log", NO_CHANGE, True, []),
        (NO_CHANGE, "echo planted > log", True, []),
    ],
    ids=["restored", "volume not emptied", "other content", "written by the application"],
)
def test_a_deleted_file_that_is_back(volume, restore, application, was_emptied, causes):
    previous = volume.scan("1")
    volume.run("rm log")
    reference = ReferenceManifests(volume.scan("2"), previous, was_emptied=was_emptied)
    volume.run(restore)
    tasks_created_at = volume.run_as_application(application)
    findings = check_data(*observe_volume(compare(reference, volume.scan(), tasks_created_at)))
    assert [each.cause for each in findings] == causes


@pytest.mark.parametrize(
    ("change", "restore", "is_ignored", "causes"),
    [
        ("echo new > new", "rm .swarmdrill-marker", False, []),
        ("echo new > new", "printf 1 > .swarmdrill-marker", False, []),
        ("echo new > new", "rm .swarmdrill-marker log", False, ["data-missing"]),
        ("touch empty", "rm .swarmdrill-marker", False, ["data-missing"]),
        (NO_CHANGE, "printf 1 > .swarmdrill-marker", False, ["data-stale"]),
        (NO_CHANGE, "rm .swarmdrill-marker", True, []),
    ],
)
def test_the_marker_decides_only_without_newer_data(volume, change, restore, is_ignored, causes):
    previous = volume.scan("1")
    volume.run(change)
    reference = ReferenceManifests(volume.scan("2"), previous)
    volume.run(restore)
    baseline, now = observe_volume(compare(reference, volume.scan(), time.time()))
    baseline = replace(baseline, data=replace(baseline.data, ignores_marker=is_ignored))
    assert [each.cause for each in check_data(baseline, now)] == causes


@pytest.mark.parametrize(
    ("restore", "is_listed", "missing", "causes"),
    [
        ("rm log; rmdir dir", True, (), []),
        ("rm log planted", True, (), ["data-missing"]),
        ("rm log", False, (), []),
        ("rm log", False, ("table orders",), ["data-missing"]),
        ("chmod 400 log", False, (), ["data-wrong-owner"]),
    ],
)
def test_a_databases_contents_stand_for_its_own_files_only(volume, restore, is_listed, missing, causes):
    reference = ReferenceManifests(volume.scan("1", databases={str(volume.path): ["log*", "dir"]}))
    volume.run(restore)
    baseline, now = observe_volume(compare(reference, volume.scan(), time.time()))
    database = Database("db", "db", "node", stores=("v",), is_listed=is_listed)
    state = DatabaseState("node", contents=Contents(missing=missing, newest="since-previous-backup"))
    baseline = replace(baseline, data=replace(baseline.data, databases={"db": database}))
    now = replace(now, data=replace(now.data, databases={"db": state}))
    assert [each.cause for each in check_data(baseline, now)] == causes


@pytest.mark.parametrize(("missing", "causes"), [((), []), (("role shop",), ["data-stale"])])
def test_only_an_undamaged_database_outweighs_an_old_marker(missing, causes):
    baseline, now = observe_volume((FileGroup("marker", "earlier"), FileGroup("file", "same", inherited=True)))
    database = Database("db", "db", "node", stores=("v",), is_listed=False)
    state = DatabaseState("node", contents=Contents(missing=missing, newest="since-previous-backup"))
    baseline = replace(baseline, data=replace(baseline.data, databases={"db": database}))
    now = replace(now, data=replace(now.data, databases={"db": state}))
    assert [each.cause for each in check_data(baseline, now)] == causes


def test_damage_spares_links_and_open_or_ignored_files(volume):
    volume.run("echo old | tee dir/hard dir/plain; ln dir/hard ../outside/hard")
    candidates = ["link/file", "link", "../outside/file", "a.tmp", "log", "planted", "dir/hard", "dir/plain"]
    with (volume.path / "log").open():
        manifest = volume.scan(damage=candidates, ignore_patterns=["*.tmp"], with_paths=True)
    assert [*damaged_files.find_own_additions(manifest)] == ["swarmdrill-damage"]
    assert not (volume.path / "planted").exists()
    assert {(volume.path / each).read_text() for each in ("link/file", "a.tmp", "log")} == {"planted\n"}
    assert [(volume.path / each).read_text() for each in ("dir/hard", "dir/plain")] == ["old\n", "old\n\n"]


@pytest.mark.parametrize(
    ("application", "disaster", "restore", "left"),
    [
        (NO_CHANGE, "echo 1 > new", "echo 1 > report", ["new"]),
        (NO_CHANGE, "echo 1 > new", "mv new dir", []),
        (NO_CHANGE, "echo 1 > new.tmp", NO_CHANGE, []),
        ("echo 1 > dir/a.jpg", "echo 2 | tee dir/b.jpg new", NO_CHANGE, ["new"]),
        ("echo 1 >> log", "cp log log.1", NO_CHANGE, []),
    ],
)
def test_only_the_disasters_files_are_left_over(volume, application, disaster, restore, left):
    manifests = []
    for step in (NO_CHANGE, application, disaster, restore):
        volume.run(step)
        manifests.append(volume.scan(ignore_patterns=["*.tmp"], with_paths=True))
    backed_up, intact, damaged, restored = manifests
    added = damaged_files.find_additions(ReferenceManifests(backed_up, later_scans=(intact,)), damaged, seconds=1)
    assert damaged_files.find_left(added, [damaged, restored]) == left
