"""`verify --offline --latest` and `inspect` on a directory with old, failed, one-off and oddly dated backups."""

import io
import random
import re
import zipfile
from pathlib import Path

import pytest

from fakes.logs.backup_builder import CLUSTER, UNLOCK_KEY, UPDATED, BackupBuilder, encode_member
from fakes.logs.dated_backups import HOUR, LATEST, TODAY, enter_directory, save, tar
from fakes.logs.log_builder import encode_message
from swarmdrill._internal.backup.inspector import archives, formats
from swarmdrill._internal.backup.layout import WAL


@pytest.fixture(autouse=True)
def run(capsys, monkeypatch, tmp_path):
    return enter_directory(capsys, monkeypatch, tmp_path)


def state(hours, node="n1", *, hot=False, **options):
    """Return the files of one of two managers, whose swarm last changed that many hours ago."""
    builder = BackupBuilder(node, first="n1", **options)
    builder.write(encode_message({3: 8, 4: encode_member(8, "n2", "10.0.0.2:2377")}), kind=1)
    meta = encode_message({1: encode_message({1: 4}), 3: encode_message({1: int((TODAY - hours * HOUR).timestamp())})})
    builder.change(CLUSTER, encode_message({1: b"c1", 2: meta}), UPDATED)
    return builder.build_files() | ({f"{WAL}/0.tmp": b""} if hot else {})


def save_state(name, hours, node="n1", **options):
    save(name, tar(state(hours, node, **options), hours), hours)


@pytest.mark.parametrize(("hours", "status"), [(25, 0), (28, 1)])
@pytest.mark.parametrize("form", ["directory", "pipe", "download"])
def test_hot_copy_of_unknown_time_gets_no_credit(run, monkeypatch, form, hours, status):
    files = state(hours, hot=True)
    if form == "directory":
        for name, content in files.items():
            save(f"b/swarm/{name}", content, hours)
    elif form == "download":
        save("b/swarm.tar", tar(files, hours), hours=0)
    else:
        monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(tar(files, hours))))
    assert run("verify --offline --metrics=m.prom " + ("-" if form == "pipe" else "b"))[0] == status
    (value,) = re.findall(r"backup_timestamp_seconds\{.*\} (\S+)", Path("m.prom").read_text())
    assert float(value) == (TODAY - hours * HOUR).timestamp()


@pytest.mark.parametrize(("hours", "status"), [(1, 0), (25, 0), (40, 1)])
@pytest.mark.parametrize("keeps_time", [True, False], ids=["rsync", "download"])
@pytest.mark.parametrize("zone", [-12, -8, 0, 9, 14])
def test_zip_from_another_time_zone_is_judged_by_its_real_age(run, zone, keeps_time, hours, status):
    content = io.BytesIO()
    local_time = TODAY + (zone - hours) * HOUR
    with zipfile.ZipFile(content, "w") as archive:
        for name, data in state(hours).items():
            archive.writestr(zipfile.ZipInfo(f"swarm/{name}", local_time.timetuple()[:6]), data)
    save("b/swarm.zip", content.getvalue(), hours if keeps_time else 0)
    actual, output = run(LATEST)
    assert actual == status, output


@pytest.mark.parametrize(
    ("failed", "hours", "status"),
    [
        ("b/swarm1-2026-12-15.tar", 500, 0),
        ("b/swarm1-Tue.tar", 27, 0),
        ("b/test.tar", 500, 0),
        ("b/swarm1-2027-01-13.tar", 1, 1),
        pytest.param("b/other-host.tar", 3.1, 1, id="the missing manager in the same run"),
        pytest.param("b/swarm2-2026-12-15.tar", 500, 1, id="the missing manager's newest"),
    ],
)
def test_failed_night_before_the_only_managers_backup_gets_a_note(run, failed, hours, status):
    save_state("b/swarm1-2027-01-12.tar", 3)
    save(failed, b"", hours)
    actual, output = run(LATEST)
    assert actual == status, output
    assert (f"Skipped an older, unusable backup: {failed}" in output) == (status == 0)


@pytest.mark.parametrize("name", ["b/before-upgrade.tar", "b/it's [old].tar", "b/manual/swarm/"])
def test_one_off_archive_fails_until_its_printed_option_is_added(run, name):
    save_state("b/swarm.tar", 3)
    if name.endswith("/"):
        for file, content in state(3, "n2").items():
            save(name + file, content, 480)
    else:
        save(name, tar(state(3, "n2"), 480), 480)
    status, output = run(LATEST)
    assert status == 1
    (option,) = re.findall(r"skip it with (--exclude=.*)", output)
    assert run(f"{LATEST} {option}")[0] == 0


@pytest.mark.parametrize(("hours", "status"), [(120, 0), (4, 2)], ids=["earlier", "in use"])
def test_backup_of_another_swarm_gets_a_note_only_if_it_is_earlier(run, hours, status):
    save_state("b/daily/swarm.tar", 3)
    save_state("b/monthly/swarm.tar", hours, "n2", swarm="swarm0")
    actual, output = run(LATEST)
    assert actual == status, output
    assert ("Skipped the backup of an earlier swarm: b/monthly/swarm.tar" in output) == (status == 0)


@pytest.mark.parametrize("keeps_times", [True, False], ids=["rsync", "download"])
def test_archives_of_another_job_are_not_all_read(run, monkeypatch, keeps_times):
    opened, counts, stream_members = [], [], archives.stream_members
    monkeypatch.setattr(archives, "stream_members", lambda file: opened.append(file) or stream_members(file))
    save_state("b/swarm.tar", 3)
    for nights in (12, 40):
        for night in range(nights):
            name = f"b/uploads-{TODAY - 24 * night * HOUR:%F}.tar"
            save(name, tar({"a.jpg": random.Random(1).randbytes(5000)}, 24 * night), 24 * night * keeps_times)
        opened.clear()
        assert run(LATEST)[0] == 0
        counts.append(len(opened))
    assert counts[0] == counts[1]


def test_inspect_passes_an_old_backup_and_says_whether_its_age_is_judged(run):
    save_state("swarm.tar", 480)
    status, output = run("inspect swarm.tar")
    assert (status, output.splitlines()[1]) == (0, "  manager1: nothing prevents a restore (its age is not judged)")
    Path("policy.toml").write_text("max-age-hours = 500")
    status, output = run("inspect swarm.tar --policy=policy.toml")
    assert (status, output.splitlines()[1]) == (0, "  manager1: nothing prevents a restore")


@pytest.mark.parametrize("reason", ["policy", "damaged neighbour", "locked minority"])
def test_answer_of_inspect_agrees_with_exit_code_1(run, monkeypatch, reason):
    monkeypatch.setenv("SWARMDRILL_UNLOCK_KEY", UNLOCK_KEY)
    save_state("b/swarm.tar", 480, locked=reason == "locked minority")
    Path("policy.toml").write_text("max-age-hours = 26" if reason == "policy" else "cold = true")
    if reason == "damaged neighbour":
        save("b/swarm2.tar", b"", 0)
    status, output = run("inspect b --policy=policy.toml")
    assert status == 1, output
    assert output.startswith("! b/swarm.tar\n")
    assert "nothing prevents" not in output
    assert "\n✗ " in output


def test_state_is_found_after_many_uploads_which_are_not_all_examined(run, monkeypatch):
    examined = []
    monkeypatch.setattr(formats, "unknown_format_error", lambda name, _: examined.append(name))
    uploads = {f"uploads/{number}.jpg": b"photo" for number in range(1500)}
    save("b/all.tar", tar(uploads | {"state.bak": tar(state(3), 3)}, 3), 3)
    status, output = run(LATEST)
    assert status == 0, output
    assert 0 < len(examined) < len(uploads)
