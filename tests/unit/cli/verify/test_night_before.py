"""`verify --offline --latest` and `inspect` compare the newest state with the nights before."""

import os
from pathlib import Path

import pytest

from fakes.logs.backup_builder import CLUSTER, SECRET, SERVICE, UPDATED, BackupBuilder, encode_object
from fakes.logs.dated_backups import HOUR, LATEST, TODAY, enter_directory, save, tar
from fakes.logs.log_builder import encode_message

SHOP = ("web", "db", "queue")
OLD, NEW = {"node_id": "n1", "swarm": "swarm1"}, {"node_id": "n2", "swarm": "swarm2"}
COMMANDS = [LATEST, "inspect --latest b"]


@pytest.fixture(autouse=True)
def run(capsys, monkeypatch, tmp_path):
    return enter_directory(capsys, monkeypatch, tmp_path)


def day(nights_ago):
    return f"{TODAY - (1 + 24 * nights_ago) * HOUR:%Y%m%d}"


def save_night(nights_ago, services=SHOP, swarm=OLD, name="b/swarm-{day}.tar", secrets=()):
    hours = 1 + 24 * nights_ago
    builder = BackupBuilder(**swarm)
    for kind, names in ((SERVICE, services), (SECRET, secrets)):
        for each in names:
            builder.change(kind, encode_object(f"id-{each}", each, builder.last_index + 1))
    meta = encode_message({1: encode_message({1: 4}), 3: encode_message({1: int((TODAY - hours * HOUR).timestamp())})})
    builder.change(CLUSTER, encode_message({1: b"c1", 2: meta}), UPDATED)
    save(name.format(day=day(nights_ago)), tar(builder.build_files(), hours), hours)


@pytest.mark.parametrize("command", COMMANDS)
@pytest.mark.parametrize("empty_nights", [1, 2, 20])
def test_new_empty_swarm_fails_until_it_has_services(run, command, empty_nights):
    for night in range(empty_nights + 12):
        save_night(night, *(((), NEW) if night < empty_nights else ()))
    status, output = run(command)
    assert status == 1
    assert f"Keep b/swarm-{day(empty_nights)}.tar" in output
    save_night(0, SHOP, NEW)
    assert run(command)[0] == 0


@pytest.mark.parametrize(
    ("nights", "status"),
    [
        pytest.param([(SHOP, OLD), (SHOP, NEW)], 0, id="rebuilt"),
        pytest.param([(SHOP, OLD), (("a", "b", "c"), NEW)], 0, id="rebuilt under other names"),
        pytest.param([(SHOP, OLD), (("agent",), NEW)], 1, id="only an agent is back"),
        pytest.param([(SHOP, OLD), (("agent",), NEW), (("agent",), NEW)], 0, id="and stays so"),
        pytest.param([(SHOP, OLD), (("web",), OLD)], 0, id="a stack was removed"),
        pytest.param([(SHOP, OLD), ((), OLD)], 1, id="every stack was removed"),
        pytest.param([(SHOP, OLD), ((), OLD), ((), OLD)], 0, id="and stays removed"),
        pytest.param([((), OLD), ((), NEW)], 0, id="always empty"),
    ],
)
def test_loss_that_may_be_intended_fails_at_most_once(run, nights, status):
    for nights_ago, (services, swarm) in enumerate(reversed(nights)):
        save_night(nights_ago, services, swarm)
    actual, output = run(LATEST)
    assert actual == status, output


def test_removed_services_are_named(run):
    save_night(1)
    save_night(0, ["web"])
    assert f"gone since b/swarm-{day(1)}.tar: db, queue" in run(LATEST)[1]


@pytest.mark.parametrize("services", [(), SHOP])
def test_verdict_says_if_the_only_backup_has_no_services(run, services):
    save_night(0, services)
    status, output = run(LATEST)
    assert (status, "But the swarm has no services" in output) == (0, not services)


def test_second_copy_of_last_night_is_not_the_night_before(run):
    save_night(1)
    save_night(0, ())
    save_night(0, (), name="b/latest.tar")
    assert run(LATEST)[0] == 1


def test_monthly_backup_is_not_the_night_before(run):
    save_night(20, name="b/monthly.tar")
    save_night(0, (), name="b/daily.tar")
    assert run(LATEST)[0] == 0


@pytest.mark.parametrize("earlier", [{"secrets": ["key"]}, {"swarm": OLD | {"locked": True}}], ids=["secret", "locked"])
def test_new_empty_swarm_fails_after_one_that_showed_no_services(run, earlier):
    save_night(1, (), **earlier)
    save_night(0, (), NEW)
    assert run(LATEST)[0] == 1


def save_run(nights_ago, *, has_state, folder="b/run-{day}"):
    save(f"{folder}/services/web.json".format(day=day(nights_ago)), b"[]", 1 + 24 * nights_ago)
    if has_state:
        save_night(nights_ago, name=f"{folder}/state.tar")


@pytest.mark.parametrize("command", [*COMMANDS, "inspect b"])
@pytest.mark.parametrize("keeps_times", [True, False], ids=["rsync", "download"])
def test_last_directory_without_a_state_is_a_failed_night(run, command, keeps_times):
    save_run(1, has_state=True)
    save_run(0, has_state=False)
    for path in () if keeps_times else Path("b").rglob("*"):
        os.utime(path, (TODAY.timestamp(),) * 2)
    status, output = run(command)
    assert status == 1
    assert f"b/run-{day(0)} contains no swarm state" in output
    assert run(f"{command} --exclude=run-{day(0)}")[0] == 0


def test_empty_directory_is_a_failed_night(run):
    save_run(1, has_state=True)
    (folder := Path(f"b/run-{day(0)}")).mkdir()
    os.utime(folder, ((TODAY - HOUR).timestamp(),) * 2)
    assert run(LATEST)[0] == 1


@pytest.mark.parametrize(
    ("nights", "status"),
    [
        pytest.param("SSS-S", 0, id="an earlier night"),
        pytest.param("SS-SSS-", 1, id="a second time"),
        pytest.param("S" * 30 + "-", 1, id="with unread archives"),
        pytest.param("S------S---", 0, id="weekly"),
        pytest.param("--S---", 0, id="weekly, with one kept"),
        pytest.param("S------S-------", 1, id="weekly, and due"),
    ],
)
def test_a_night_without_state_fails_if_one_was_due(run, nights, status):
    for nights_ago, letter in enumerate(reversed(nights)):
        save_run(nights_ago, has_state=letter == "S")
    actual, output = run(f"{LATEST} --max-age=8d")
    assert actual == status, output
    assert (f"b/run-{day(0)}" in output.replace(f"b/run-{day(0)}/state.tar", "")) == nights.endswith("-")


@pytest.mark.parametrize(
    ("own", "other"),
    [("swarm-{day}", "db-{day}"), ("daily", "weekly"), ("node1", "node7"), ("{day}", "logs"), ("m1/{day}", "db/{day}")],
)
def test_newer_directory_of_another_job_is_ignored(run, own, other):
    save_run(1, has_state=True, folder=f"b/{own}")
    save_run(0, has_state=False, folder=f"b/{other}")
    assert run(LATEST)[0] == 0


def test_other_job_with_the_same_names_is_no_failed_night(run):
    for night in (3, 2, 1):
        save_run(night, has_state=True, folder="b/{day}-0100")
        save(f"b/{day(night)}-1600/db.sql", b"--", 24 * night - 14)
    assert run(LATEST)[0] == 0


def test_encrypted_state_is_still_only_unchecked(run):
    save_run(1, has_state=True)
    save(f"b/run-{day(0)}/state.tar.age", b"age-encryption.org/v1\n", 1)
    assert run(LATEST)[0] == 2
