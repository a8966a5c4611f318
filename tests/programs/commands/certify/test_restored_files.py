"""Files are judged by the readings that were taken during the restore, on real scratch directories."""

import math
import subprocess
import time
from dataclasses import replace
from types import SimpleNamespace

import pytest

from swarmdrill._internal.data import nodes
from swarmdrill._internal.data.control_changes import find_file_changes, list_file_changes
from swarmdrill._internal.data.file_changes import list_grown_files
from swarmdrill._internal.data.file_names import name_differing_files
from swarmdrill._internal.data.manifests import ReferenceManifests
from swarmdrill._internal.data.restore_record import DataReading, RestoreRecord
from swarmdrill._internal.data.restore_timeline import Period
from swarmdrill._internal.data.restored_copies import Original
from swarmdrill._internal.judge.checks import check_id
from swarmdrill._internal.judge.control_model import Control, ControlPart
from swarmdrill._internal.judge.coverage import build_coverage_table, find_unproven_data
from swarmdrill._internal.judge.data import check_data
from swarmdrill._internal.judge.data_model import DataBaseline, DataState, NodeCopy, Store
from swarmdrill._internal.judge.data_warnings import find_data_warnings
from swarmdrill._internal.judge.observation import Baseline, Observation
from swarmdrill._internal.judge.partial_losses import find_partial_losses
from swarmdrill._internal.judge.recording import Checkpoint, Recording
from swarmdrill._internal.judge.restored_part import group_unexplained_files

WEB, PLACE = frozenset({"web"}), ("files", "node")
RESTORE, BOTH, APPLICATION = Period(1, restore_worked=True), Period(1, WEB, restore_worked=True), Period(1, WEB)
SEED = "mkdir photos spool tmp; echo a > config; echo b > 'photos/my cat'; for n in {1..9}; do echo $n > spool/$n; done"
UNPACK = "cp -a ../backup/. ."
SAVE = "echo y > config; cp -a config ../backup"
NOT_PROVEN = ["data-not-proven"]


def stream(command, *, stdin, stdout, timeout):
    with stdout.open("wb") as file:
        subprocess.run(["bash", "-c", command], input=stdin.encode(), stdout=file, timeout=timeout, check=True)


@pytest.fixture
def restore(tmp_path):
    volume = tmp_path / "volume"
    volume.mkdir()

    def scan_after(commands, **options):
        subprocess.run(["bash", "-ec", commands], cwd=volume, check=True)
        node = SimpleNamespace(name="node", shell=SimpleNamespace(stream=stream))
        results = nodes.run_volume_files_script(node, [str(volume)], tmp_path / "lists", with_paths=True, **options)
        return results[str(volume)][1]

    def run(*steps, seed=":", during_backup=":", kept_running=True, in_control=":", after_restart=""):
        """Each step is a period and what is done in it."""
        before, after = scan_after(f"{SEED}; {seed}; cp -a . ../backup"), scan_after(during_backup)
        restarted_at = time.time() if after_restart else math.inf
        after = scan_after(f"sleep 0.02; {after_restart}") if after_restart else after  # file times lag a tick
        copy = NodeCopy(*PLACE, services=("web",))
        reference = ReferenceManifests(before, None, (after,), was_emptied=True, seconds=10, kept_running=kept_running)
        reference = replace(reference, restarted_at=restarted_at)
        if grown := {each.key: (each.size, each.checksum) for each in list_grown_files(reference)}:
            reference = replace(reference, appended=frozenset(scan_after(":", beginnings=grown).read_text().split()))
        original = Original(copy, reference, WEB)
        *readings, final = (
            DataReading(period, {PLACE: scan_after(each)}) for period, each in [(BOTH, "rm -r *"), *steps]
        )
        record, scan = RestoreRecord(readings, final.period), nodes.Scan(copy, final.manifests[PLACE])
        paths = original.compare(scan, record)
        changes = find_file_changes(original.reference, scan_after(f"rm -rf *; {UNPACK}; {in_control}"))
        unexplained = set().union(*group_unexplained_files([*paths]).values())
        restored = list_file_changes({group: paths[group] for group in unexplained})
        control = Control((ControlPart("volume files", "node", ("files",), changes.compare_with(restored)),))
        data = DataBaseline((Store("volume", "files", "", "files"),), (copy,), survived={}, is_first_backup=True)
        now = Observation({}, data=DataState((replace(copy, files={"node": tuple(paths)}),), control=control))
        checkpoint = Checkpoint("restore", Baseline(Observation({}), data=data), now, (check_id(check_data),))
        reasons = [*checkpoint.assess().failures, *find_unproven_data([checkpoint]), *find_data_warnings([checkpoint])]
        reasons += find_partial_losses([checkpoint])
        assert "photos" not in Recording((checkpoint,)).dump() + "".join(each.text for each in reasons)
        return SimpleNamespace(
            reasons=[each.id for each in reasons],
            detail=next(build_coverage_table([checkpoint])).detail,
            names=[*name_differing_files(checkpoint, {(PLACE, "node"): paths})],
            missed=original.count_missed_files([scan], record, {"older": 0, "newer": time.time()}),
        )

    return run


def test_deletions_and_write_and_rename_are_counted(restore):
    work = APPLICATION, "rm spool/[45]; echo z > new; mv new config; chmod 700 tmp"
    result = restore((RESTORE, UNPACK), work, during_backup="rm spool/[123]", in_control=work[1])
    assert (result.reasons, result.names) == ([], [])
    assert result.detail == "matching files: 5; 2 deleted afterwards; the application changed 1 afterwards"


@pytest.mark.parametrize(
    ("work", "in_control", "reasons"),
    [
        ("rm spool/*", "rm spool/*", []),
        ("rm spool/*", ":", ["data-discarded"]),
        ("rm spool/*", "rm spool/1", ["data-not-proven"]),
        ("rm spool/1", "rm spool/[2-9]", ["data-not-proven"]),
        ("rm spool/1", "rm spool/*", []),
        ("rm photos/*", "rm spool/*", ["data-discarded"]),
        (": > config", ":", ["data-discarded"]),
        ("echo z > config", ":", ["data-discarded"]),
        ("echo z > config", "echo y > config", []),
        ("rm -r *; echo z > config", "rm -r *; echo z > config", ["data-discarded"]),
    ],
)
def test_control_excuses_only_the_files_that_it_changed(restore, work, in_control, reasons):
    assert restore((RESTORE, UNPACK), (APPLICATION, work), in_control=in_control).reasons == reasons


@pytest.mark.parametrize(
    ("work", "in_control", "reasons"),
    [
        ("echo more >> app.log", ":", []),
        ("echo more >> app.log; echo z > config", "echo more >> app.log", ["data-not-proven"]),
        ("echo more >> app.log; echo z > config", "echo y > config", []),
        ("echo 8 > app.pid", "sleep 0.02; echo 7 > app.pid", []),
        ("echo 8 > app.pid", ":", ["data-discarded"]),
        ("echo z > config", "sleep 0.02; echo a > config", ["data-discarded"]),
    ],
)
def test_logs_and_pid_files_excuse_only_themselves(restore, work, in_control, reasons):
    seed = "echo start > app.log; echo 7 > app.pid"
    assert restore((RESTORE, UNPACK), (APPLICATION, work), seed=seed, in_control=in_control).reasons == reasons


def test_only_the_files_that_the_control_kept_are_named(restore):
    result = restore((RESTORE, UNPACK), (APPLICATION, "rm spool/* photos/*"), in_control="rm spool/*")
    assert result.names == ["volume files: deleted afterwards in photos/: my cat"]


@pytest.mark.parametrize(
    ("steps", "reason"),
    [
        ([(RESTORE, f"{UNPACK}; rm spool/2"), (APPLICATION, "rm spool/*")], "data-missing"),
        ([(RESTORE, f"{UNPACK}; echo z > config"), (APPLICATION, "echo y >> config")], "data-changed"),
        ([(RESTORE, UNPACK), (BOTH, "rm photos/*"), (APPLICATION, ":")], "data-discarded"),
        ([(RESTORE, UNPACK), (BOTH, "chmod 600 config"), (APPLICATION, ":")], "data-discarded"),
        ([(RESTORE, UNPACK), (APPLICATION, "rm -r *; echo z > config")], "data-discarded"),
        ([(RESTORE, UNPACK), (APPLICATION, "rm -r *; echo a > config")], "data-discarded"),
        ([(BOTH, f"{UNPACK}; rm spool/2"), (APPLICATION, ":")], "data-not-proven"),
        ([(BOTH, f"{UNPACK}; rm spool/[2-8]"), (APPLICATION, ":")], "data-missing"),
        ([(BOTH, f"{UNPACK}; rm photos/*"), (APPLICATION, ":")], "data-missing"),
        ([(RESTORE, f"{UNPACK}; rmdir tmp"), (APPLICATION, ":")], "directory-missing"),
    ],
)
def test_what_the_application_does_not_explain(restore, steps, reason):
    assert restore(*steps, during_backup="rm spool/1").reasons == [reason]


@pytest.mark.parametrize(("arrival", "reasons"), [(BOTH, ["data-changed"]), (RESTORE, [])])
def test_a_task_that_started_without_the_files_must_not_overwrite_them_as_it_stops(restore, arrival, reasons):
    stop = replace(APPLICATION, stopped_services=WEB)
    save = "echo defaults > config"
    assert restore((arrival, UNPACK), (stop, save), (APPLICATION, ":"), in_control=save).reasons == reasons


@pytest.mark.parametrize(
    ("before", "after", "reasons"),
    [("echo defaults > config", ":", ["data-changed"]), (":", "echo new > config", [])],
)
def test_a_reading_between_the_last_write_and_the_stop_hides_nothing(restore, before, after, reasons):
    stop = replace(APPLICATION, stopped_services=WEB)
    steps = (BOTH, UNPACK), (APPLICATION, before), (stop, ":"), (APPLICATION, after)
    assert restore(*steps, in_control="echo new > config").reasons == reasons


def test_symbolic_link_is_called_a_link(restore):
    result = restore((RESTORE, f"{UNPACK}; rm current config"), seed="ln -s config current")
    assert result.names == ["volume files: missing in ./: config, current (link)"]


def test_all_kinds_of_difference_are_named_by_directory(restore):
    result = restore((RESTORE, f"{UNPACK}; rm -r photos spool/* tmp; echo z > config"), seed=r"echo > photos/$'\e\xff'")
    assert sorted(result.names) == [
        "volume files: different content in ./: config",
        r"volume files: missing in ./: photos/ (\x1b\udcff, my cat), tmp/",
        "volume files: missing in spool/: 1, 2, 3, 4, 5, and 4 more",
    ]


def test_files_that_a_backup_missed_count_only_for_a_newer_database(restore):
    result = restore((RESTORE, UNPACK), during_backup="echo > saved; cp saved ../backup; echo > late")
    assert result.missed == {"older": 0, "newer": 1}


@pytest.mark.parametrize(
    ("omit", "kept_running", "reasons"),
    [(":", True, []), ("rm config", True, ["data-missing"]), ("rm config", False, NOT_PROVEN)],
)
def test_a_busy_file_must_be_back_before_the_application_writes_it(restore, omit, kept_running, reasons):
    steps = (RESTORE, f"{UNPACK}; {omit}"), (APPLICATION, "echo z > config")
    assert restore(*steps, during_backup=SAVE, kept_running=kept_running).reasons == reasons


@pytest.mark.parametrize(
    ("during_backup", "reasons"),
    [
        pytest.param(SAVE, [], id="saved, and then copied"),
        pytest.param("echo y > config", NOT_PROVEN, id="copied, and then saved"),
        pytest.param("echo longer > config", NOT_PROVEN, id="copied, and then saved with more data"),
        pytest.param(f"{SAVE}; echo x > config", NOT_PROVEN, id="saved all the time"),
        pytest.param("touch config; echo x > ../backup/config", NOT_PROVEN, id="saved without a change"),
        pytest.param("echo y >> config; cp config ../backup; echo x >> config", [], id="appended"),
        pytest.param("echo y >> config", [], id="appended after the copy"),
        pytest.param("echo y >> config; echo > ../backup/config", NOT_PROVEN, id="appended, but cut short"),
        pytest.param("for each in app.pid LOCK app.log; do echo y > $each; done", [], id="lock, PID and log files"),
    ],
)
@pytest.mark.parametrize("later", [":", "echo z > config"])
def test_a_changing_file_is_not_proven_by_its_neighbours(restore, during_backup, later, reasons):
    seed = "for each in app.pid LOCK app.log; do echo 1 > $each; done"
    if later != ":" and "config" not in during_backup:
        later = "echo z > app.pid"
    result = restore((RESTORE, UNPACK), (APPLICATION, later), seed=seed, during_backup=during_backup)
    assert result.reasons == reasons
    assert result.names == (["volume files: changing, and not compared in ./: config"] if reasons else [])


@pytest.mark.parametrize(
    ("at_stop", "at_start", "reasons"),
    [
        pytest.param(":", "echo x > config", [], id="rewritten at the start"),
        pytest.param(SAVE, "echo x > config", [], id="rewritten at the stop and the start"),
        pytest.param(SAVE, ":", [], id="saved at the stop"),
        pytest.param("echo y > config", ":", NOT_PROVEN, id="copied before the application had stopped"),
    ],
)
def test_a_backup_that_stops_the_application_needs_no_query(restore, at_stop, at_start, reasons):
    steps = (RESTORE, UNPACK), (APPLICATION, ":")
    assert restore(*steps, during_backup=at_stop, after_restart=at_start, kept_running=False).reasons == reasons
