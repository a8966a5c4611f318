"""The age of each store, on the ordinary shapes of backup directories. Each file is given with its age in days."""

import gzip
import io
import json
import os
import re
import tarfile
from dataclasses import dataclass
from pathlib import Path

import pytest

from swarmdrill._internal.backup.inspector.source import Exclusions
from swarmdrill._internal.commands.verify.drill import dumps
from swarmdrill._internal.commands.verify.drill.age_check import AgeCheck, AgeVerdict
from swarmdrill._internal.commands.verify.drill.ages import AgeLimit, RestoreTrace
from swarmdrill._internal.commands.verify.drill.backup_files import list_files
from swarmdrill._internal.commands.verify.drill.layout import BackupPart
from swarmdrill._internal.commands.verify.drill.suggestions import derive_pattern
from swarmdrill._internal.judge.proof import list_refusals
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.drill_file import read_drill
from swarmdrill._internal.request.stacks.loading import load_stack

NOW, DAY = 1_799_064_000, 86400  # 2027-01-04 12:00 UTC
LIMIT = AgeLimit("26h", NOW - 26 * 3600)
GOOD, FAILED, NOT_PROVEN = 0, 1, 3
STACK = """\
services:
  web: {image: nginx, volumes: ["uploads:/uploads"]}
  db: {image: postgres, volumes: ["pgdata:/var/lib/postgresql/data"]}
  wiki: {image: wiki, volumes: ["index:/index", "pages:/pages"]}
volumes: {uploads: {}, pgdata: {}, index: {}, pages: {}}
"""
DRILL = {"version": 1, "stack": "compose.yaml", "backup": [{"run": "true"}], "restore": [{"run": "true"}]}
NEWEST_ROW = {"name": "newest row", "service": "db", "exec": "date", "max_age": "26h"}
QUERIED = {"databases": ["db"], "queries": [NEWEST_ROW]}
CUT = b"-- MariaDB dump 10.19\nINSERT INTO t VALUES (1);\n"
DUMP = CUT + b"-- Dump completed\n"
ENCRYPTED = b"age-encryption.org/v1\n"
FRESH_DUMP = {"shop-2027-01-04.sql.gz": (0, gzip.compress(DUMP))}
WAL_SEGMENT = "wal/00000001000000000000002A"


def volume(*patterns):
    return {"volumes": ["uploads"], "backup_files": {"uploads": patterns}}


def database(*patterns):
    return {"databases": ["db"], "backup_files": {"db": patterns}}


def bundle(members):
    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w:gz") as archive:
        for name, (days, text) in members.items():
            header = tarfile.TarInfo(f"./{name}")
            header.size, header.mtime = len(text), NOW - days * DAY
            archive.addfile(header, io.BytesIO(text))
    return content.getvalue()


def restic(directory, *runs):
    files = {f"{directory}/{name}": 300 for name in ("config", "keys/1", "data/1a/1a")}
    return files | {f"{directory}/snapshots/{days:064x}": days for days in runs}


@dataclass
class Result:
    verdict: AgeVerdict
    needs_lab: bool

    @property
    def status(self):
        report = self.verdict.report
        return FAILED if report.failures else NOT_PROVEN if list_refusals(report.missing_proof) else GOOD

    @property
    def days(self):
        return None if self.verdict.oldest_part is None else (NOW - self.verdict.oldest_part) / DAY

    @property
    def failed_files(self):
        """The file of each failure, which only the private lines name."""
        files = []
        for failure in self.verdict.report.failures:
            prefix = f"newest match of {failure.text.split()[0]}: "
            names = [line.removeprefix(prefix) for line in self.verdict.private_names if line.startswith(prefix)]
            names = names or re.findall(r"unfinished dump (\S+)\.", self.suggestions)
            files.append(names[0].removeprefix("b/"))
        return files

    @property
    def suggestions(self):
        return " ".join(self.verdict.report.suggestions)

    @property
    def public_text(self):
        report = self.verdict.report
        return repr([report.failures, report.missing_proof, report.notes])

    @property
    def advice(self):
        return " ".join(missing.next_step for missing in self.verdict.report.missing_proof)


@pytest.fixture
def check(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("time.time", lambda: NOW)
    Path("compose.yaml").write_text(STACK)

    def check(
        data,
        files,
        *,
        opened=None,
        exclude=(),
        limit=LIMIT,
        parts=("b",),
        restores_state=False,
        row_days=0,
        unproven=(),
    ):
        """Judge `files`, each with its age and optionally its content. The restore opens all, or those in `opened`."""
        for name, entry in files.items():
            days, content = entry if isinstance(entry, tuple) else (entry, name.encode())
            path = Path("b", name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(content)
            os.utime(path, (0, NOW - days * DAY))
        Path("drill.yaml").write_text(json.dumps(DRILL | {"data": data}))
        drill = read_drill(Path("drill.yaml"))
        declared = DeclaredData(drill, {"app": load_stack(drill, drill.spec.all_stacks[0], {})})
        listed = list_files([BackupPart("keep", Path(part), part, "/backup") for part in parts], Exclusions(exclude))
        age_check = AgeCheck(declared, listed, [], limit, restores_state=restores_state)
        watched = {file.path for file in age_check.watched_files}
        unopened = set() if opened is None else watched - {Path("b", name) for name in opened}
        trace = RestoreTrace(unopened, {"newest row": NOW - row_days * DAY}, is_complete=True, unproven=unproven)
        return Result(age_check.judge(trace), needs_lab=not age_check.lacks_evidence)

    return check


def pack_directory(kind=tarfile.DIRTYPE, entries=b""):
    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w:gz", format=tarfile.GNU_FORMAT) as archive:
        header = tarfile.TarInfo("./")
        header.type, header.size = kind, len(entries)
        archive.addfile(header, io.BytesIO(entries))
    return content.getvalue()


@pytest.mark.parametrize(
    ("earlier_file", "opened", "unproven", "status"),
    [
        (False, None, ["app_uploads"], FAILED),
        (True, ["up-2.tgz"], ["app_uploads"], FAILED),
        (True, None, ["app_uploads"], GOOD),  # a full backup, and the changes of an idle day
        (False, None, ["app_pages"], GOOD),  # its files have come from another archive
    ],
)
def test_empty_archive_fails_a_store_without_other_proof(check, earlier_file, opened, unproven, status):
    earlier = bundle({"a.jpg": (1, b"a")}) if earlier_file else pack_directory()
    files = {"up-1.tgz": (1, earlier), "up-2.tgz": (0, pack_directory())}
    result = check(volume("up-*.tgz"), files, opened=opened, unproven=unproven)
    assert (result.status, result.failed_files) == (status, ["up-2.tgz"] if status else [])


@pytest.mark.parametrize("kind", ["encrypted", "incremental", "cut"])
def test_archive_that_may_stand_for_files_is_not_empty(check, kind):
    incremental = pack_directory(b"D", b"Na.jpg\0\0")  # GNU tar's record of a file that has not changed
    contents = {"encrypted": ENCRYPTED, "incremental": incremental, "cut": pack_directory()[:-6]}
    assert check(volume("up.tgz"), {"up.tgz": (0, contents[kind])}, unproven=["app_uploads"]).status == GOOD


RUNS_OF_ONE_JOB = [
    ("uploads-*.tar.gz", "uploads-2026-12-05.tar.gz", "uploads-2027-01-04.tar.gz"),
    ("site_*.tgz", "site_20261205_0300.tgz", "site_20270104_0300.tgz"),
    ("db*.sql", "db20261205.sql", "db20270104.sql"),
    ("site*.zip", "site05-12-2026.zip", "site04-01-2027.zip"),
    ("site-*.tar", "site-05.12.26.tar", "site-04.01.27.tar"),
    ("site-*.tar.bz2", "site-5-Dec-2026.tar.bz2", "site-4-Jan-2027.tar.bz2"),
    ("site-*.tar.gz.gpg", "site-2026-12-05T03:00:00Z.tar.gz.gpg", "site-2027-01-04T04:10:00Z.tar.gz.gpg"),
    ("site-*.tar.xz", "site-1796439600.tar.xz", "site-1799031600.tar.xz"),
    ("site-*.tar.gz", "site-2026-W49.tar.gz", "site-2027-W01.tar.gz"),
    ("site-*.tar.gz", "site-Saturday.tar.gz", "site-Monday.tar.gz"),
    ("*_site.7z", "2026-12-05_site.7z", "2027-01-04_site.7z"),
    ("*/site.tar.gz", "2026-12-05/site.tar.gz", "2027-01-04/site.tar.gz"),
    ("*/*/*/site.dump", "2026/12/05/site.dump", "2027/01/04/site.dump"),
    ("db2_*.sql.gz", "db2_2026-12-05_06h25m.Saturday.sql.gz", "db2_2027-01-04_06h25m.Monday.sql.gz"),
    ("db-1-*.sql.gz", "db-1-2026-12-05.sql.gz", "db-1-2027-01-04.sql.gz"),
    ("shop-*.custom", "shop-2026-12-05.custom", "shop-2027-01-04.custom"),
    ("shop-*", "shop-2026-12-05", "shop-2027-01-04"),
    ("app-*.sqlite3", "app-2026-12-05.sqlite3", "app-2027-01-04.sqlite3"),
    ("images-*.tar.gz", "images-2026-12-05.tar.gz", "images-2027-01-04.tar.gz"),
]
ROTATIONS = [
    ("site.tar.gz", "daily.6/site.tar.gz", "daily.0/site.tar.gz"),
    ("site.tar.gz*", "site.tar.gz.2", "site.tar.gz"),
    ("/backup/backup?.tar.gz", "backup6.tar.gz", "backup1.tar.gz"),
    ("files-*.tar.gz", "files-full-2026-12-05.tar.gz", "files-changes-2027-01-04.tar.gz"),
    ("shop-*.sql.gz", "monatlich/shop-2026-12-05.sql.gz", "taeglich/shop-2027-01-04.sql.gz"),
    ("shop-*.sql.gz", "archive/shop-2026-12-05.sql.gz", "shop-2027-01-04.sql.gz"),
    ("{base-*.tar.gz,wal/0*}", "base-2026-12-05.tar.gz", WAL_SEGMENT),
]


@pytest.mark.parametrize(("pattern", "older", "newer"), RUNS_OF_ONE_JOB)
def test_suggested_pattern_covers_every_night(pattern, older, newer):
    assert derive_pattern(older) == derive_pattern(newer) == pattern


@pytest.mark.parametrize(("pattern", "older", "newer"), [*RUNS_OF_ONE_JOB, *ROTATIONS])
def test_newest_match_decides_whatever_else_is_fresh(check, pattern, older, newer):
    result = check(volume(pattern), {older: 30, newer: 0})
    assert (result.status, result.days, result.verdict.report.notes) == (GOOD, 0, [])
    result = check(volume(pattern), {older: 30, newer: 3, "blog-2027-01-04.log": 0})
    assert (result.failed_files, result.days) == ([newer], 3)


@pytest.mark.parametrize("name", ["shop.dump", "shop.sql.gz", "shop.sql", "shop.custom", "shop.backup", "dump.rdb"])
def test_stopped_job_with_a_fixed_name_fails_whatever_the_name(check, name):
    assert check(database(name), {name: 30, "uploads-2027-01-04.tar.gz": 0}).failed_files == [name]


@pytest.mark.parametrize("fresh", ["a-2.log", "a-2.tar.gz.sha256", "a-2.tar.gz.part", "data-2.tar.gz", WAL_SEGMENT])
def test_file_of_another_job_does_not_renew_a_pattern(check, fresh):
    assert check(volume("a-*.tar.gz"), {"a-1.tar.gz": 30, fresh: 0}).failed_files == ["a-1.tar.gz"]


def test_every_pattern_of_a_store_must_be_recent(check):
    files = {"db1-2026-12-05.sql": 30, "db2-2027-01-04.sql": 0}
    assert check(database("db1-*", "db2-*"), files).failed_files == ["db1-2026-12-05.sql"]


@pytest.mark.parametrize(("opened", "status", "notes"), [(None, FAILED, 0), (["n2/data.tgz"], GOOD, 1)])
def test_each_node_that_the_restore_reads_needs_its_own_recent_file(check, opened, status, notes):
    result = check(volume("data.tgz"), {"n1/data.tgz": 30, "n2/data.tgz": 0}, parts=("b/n1", "b/n2"), opened=opened)
    assert (result.status, len(result.verdict.report.notes)) == (status, notes)


@pytest.mark.parametrize(("days", "failed"), [(0, []), (3, ["snapshots/* in b/n1"])])
def test_each_restic_repository_needs_a_recent_run(check, days, failed):
    report = check(volume("snapshots/*"), restic("n1", 30, days) | restic("n2", 0)).verdict.report
    assert [failure.text.partition(" (")[0] for failure in report.failures] == failed


@pytest.mark.parametrize(("days", "status"), [(0, GOOD), (3, FAILED)])
def test_borg_repository_needs_a_recent_run(check, days, status):
    files = {"config": 300, "data/0/17": days, "index.17": days, "log": 0}
    assert 'uploads: "index.*"' in check({"volumes": ["uploads"]}, files).suggestions
    assert check(volume("index.*"), files).status == status


def test_links_empty_files_and_future_times_do_not_renew_a_pattern(check):
    files = {"uploads-2026-12-05.tar.gz": 30, "uploads-2030-01-01.tar.gz": -1000, "uploads-2027-01-04.tar.gz": (0, b"")}
    check({}, files)
    Path("b/uploads-latest.tar.gz").symlink_to("uploads-2026-12-05.tar.gz")
    Path("b/uploads-elsewhere.tar.gz").symlink_to("../drill.yaml")
    for pattern in ("uploads-*", "uploads-latest.tar.gz"):
        result = check(volume(pattern), {})
        assert (result.status, result.days) == (FAILED, 30)


def test_old_names_with_fresh_times_get_a_note(check):
    result = check(volume("uploads-*"), {"uploads-2026-12-05.tar.gz": 0})
    assert result.status == GOOD
    assert ["date in the name" in note for note in result.verdict.report.notes] == [True]


@pytest.mark.parametrize(
    ("data", "files", "status"),
    [
        pytest.param(volume("up-*"), {"up-2026-12-04.tgz": 0, "up-2026-12-05.tgz": 0}, NOT_PROVEN, id="stopped job"),
        pytest.param(volume("*/up.tgz"), {"20261204/up.tgz": 0, "20261205/up.tgz": 0}, NOT_PROVEN, id="directories"),
        pytest.param(volume("up-*"), {"up-2026-12-05.tgz": 0, "up-2027-01-04.tgz": 0}, GOOD, id="running job"),
        pytest.param(volume("*/*.tgz"), {"20261220/6.tgz": 9, "20261227/6.tgz": 0}, GOOD, id="named after its base"),
        pytest.param(volume("up/**"), {"up/20200101.jpg": 0, "up/20200102.jpg": 0}, GOOD, id="users' files"),
        pytest.param(QUERIED | database("db-*"), {"db-20261204": 0, "db-20261205": 0}, GOOD, id="a query dates it"),
    ],
)
def test_copy_without_file_times_does_not_renew_old_nights(check, data, files, status):
    result = check(data, files)
    assert (result.status, result.days) == (status, 0 if status == GOOD else None)


@pytest.mark.parametrize(
    ("earlier", "empty_file", "days", "failed"),
    [
        pytest.param(1, "20270104/db.sql", 0, ["20270104/db.sql"], id="the night before is recent enough"),
        pytest.param(2, "20270104/db.sql", 0, ["20270104/db.sql"], id="the night before is too old"),
        pytest.param(1, "20270102/db.sql", 2, [], id="an earlier night is empty"),
        pytest.param(1, "20270104/db.log", 0, [], id="the empty file is no dump"),
    ],
)
def test_last_nights_dump_of_zero_bytes_fails(check, earlier, empty_file, days, failed):
    files = {"20270103/db.sql": (earlier, DUMP), empty_file: (days, b"")}
    assert check(database("*/db.*"), files).failed_files == failed


@pytest.mark.parametrize(
    ("opened", "status", "days"),
    [(["a-31-12"], NOT_PROVEN, 4), ([], NOT_PROVEN, None), (["a-04-01"], GOOD, 0), (["a-31-12", "a-04-01"], GOOD, 0)],
)
def test_restore_must_open_the_newest_match(check, opened, status, days):
    result = check(volume("a-*"), {"a-31-12": 4, "a-04-01": 0}, opened=opened)
    assert (result.status, result.days) == (status, days)


def test_restore_may_open_a_copy_of_the_newest_match(check):
    assert (
        check(volume("a-*"), {"a-04-01": (0.1, b"same"), "a-latest": (0, b"same")}, opened=["a-04-01"]).status == GOOD
    )


def test_pattern_without_a_match_is_not_proven_and_lists_the_files(check):
    result = check(database("dump-*.sql"), FRESH_DUMP)
    assert (result.status, result.days, result.needs_lab) == (NOT_PROVEN, None, True)
    assert "shop-*.sql.gz" in result.suggestions


@pytest.mark.parametrize(
    ("data", "undated"),
    [
        ({"volumes": ["uploads"], "databases": ["db"]}, ["database app_db", "app_uploads"]),
        ({"volumes": ["uploads", "pgdata"], **QUERIED}, ["app_uploads"]),
        ({"volumes": ["pgdata"], **database("shop-*")}, []),
        ({"databases": ["db"], "backup_files": {"pgdata": "shop-*"}}, []),
        ({"databases": ["db"], "queries": [{"service": "db", "exec": "date", "min": 1}]}, ["database app_db"]),
        ({"queries": [{"service": "db", "exec": "date", "min": 1}]}, ["app_pgdata"]),
        ({"queries": [{"service": "db", "exec": "date", "min": 1}], "any_age": ["db"]}, []),
        ({"volumes": ["uploads"], "queries": [NEWEST_ROW | {"service": "web"}]}, []),
        ({"volumes": ["pages"], "queries": [NEWEST_ROW | {"service": "wiki"}]}, ["app_pages"]),
        (
            {"volumes": ["index", "pages"], "queries": [NEWEST_ROW | {"service": "wiki", "volume": "pages"}]},
            ["app_index"],
        ),
        (
            {
                "volumes": ["index", "pages"],
                "databases": [{"service": "wiki", "sqlite": "/index/wiki.db"}],
                "queries": [NEWEST_ROW | {"service": "wiki"}],
            },
            ["app_pages"],
        ),
    ],
)
def test_every_listed_store_needs_evidence_before_a_lab_boots(check, data, undated):
    result = check(data, FRESH_DUMP)
    assert [missing.name for missing in result.verdict.report.missing_proof] == undated
    assert result.needs_lab == (not undated)
    assert result.days == (None if undated else 0)


UPLOADS = {
    "uploads/staff/PRIVATE.pdf": b"%PDF\0",
    "uploads/staff/PRIVATE.tgz": bundle({"PRIVATE.sql": (9, CUT)}),
    "uploads/staff/PRIVATE.sql": CUT,
    "uploads/PRIVATE.age": ENCRYPTED,
}


def test_plain_copy_with_an_uploaded_archive_gets_the_pattern_of_its_directory(check):
    result = check({"volumes": ["uploads"]}, {name: (0, content) for name, content in UPLOADS.items()}, opened=[])
    assert '{uploads: "uploads/**"}' in result.advice
    assert "PRIVATE" not in result.public_text + result.suggestions


def test_directory_of_nightly_archives_is_no_plain_copy(check):
    files = {"uploads/2027-01-04.tgz": (0, bundle({"a": (0, b"a")})), "uploads/job.log": 0, "uploads/sums": 0}
    result = check({"volumes": ["uploads"]}, files)
    assert '{uploads: "PATTERN"}' in result.advice
    assert '{uploads: "uploads/*.tgz"}' in result.suggestions


@pytest.mark.parametrize("days", [0, 3])
@pytest.mark.parametrize("opened", [None, [], ["uploads/staff/PRIVATE-older.pdf"]])
@pytest.mark.parametrize(
    "data",
    [{"databases": ["db"]}, QUERIED, database("*.tgz"), database("*.tgz/*.sql"), database("absent"), volume("*.pdf")],
)
def test_no_result_names_a_file_of_a_user(check, data, opened, days):
    files = {name: (days, content) for name, content in UPLOADS.items()}
    result = check(data, files | {"uploads/staff/PRIVATE-older.pdf": 5}, opened=opened, restores_state=True)
    assert "PRIVATE" not in result.public_text


def test_old_match_is_given_by_its_pattern_count_and_time(check):
    result = check(volume("uploads/*.pdf"), {"uploads/salaries.pdf": 3, "uploads/notice.pdf": 4})
    (failure,) = result.verdict.report.failures
    assert failure.text.startswith("uploads/*.pdf in b (match 1 of 2, from 2027-01-01 12:00 UTC) is the newest")
    assert result.failed_files == ["uploads/salaries.pdf"]


def test_verdict_names_databases_without_a_query_and_waived_stores(check):
    verdict = check({"volumes": ["uploads"], "any_age": ["uploads"], **database("shop-*")}, FRESH_DUMP).verdict
    assert (verdict.dated_by_files, verdict.any_age) == (["database app_db"], ["app_uploads"])
    verdict = check(volume("shop-*") | QUERIED, FRESH_DUMP).verdict
    assert (verdict.dated_by_files, verdict.any_age) == ([], [])


def test_waiver_covers_only_the_age(check):
    data = database("shop.sql") | {"any_age": ["db"]}
    assert check(data, {"shop.sql": (30, DUMP)}).status == GOOD
    assert check(data, {"shop.sql": (30, CUT)}).status == FAILED


def test_accept_unproven_is_neither_offered_for_age_nor_waives_it(check):
    result = check({"volumes": ["uploads"], "accept_unproven": ["uploads"]}, FRESH_DUMP)
    assert (result.status, result.needs_lab, result.days) == (NOT_PROVEN, False, None)
    assert [missing.accept_as for missing in result.verdict.report.missing_proof] == [()]
    files = {"uploads-2027-01-04.tar.gz": 0, "uploads-2026-11-25.tar.gz": 40}
    data = volume("uploads-*") | {"accept_unproven": ["uploads"]}
    assert check(data, files, opened=["uploads-2026-11-25.tar.gz"]).status == NOT_PROVEN


def test_lines_for_a_database_pass_a_backup_of_an_idle_weekend(check):
    result = check({"databases": ["db"]}, FRESH_DUMP)
    assert 'db: "shop-*.sql.gz"' in result.suggestions
    assert "max_age" not in result.advice
    assert check(database("shop-*.sql.gz"), FRESH_DUMP, row_days=2.4).status == GOOD


def test_lines_for_a_repository_beside_other_files_name_its_snapshots(check):
    files = restic("repo", 0, 1) | {"repo-check.tar.gz": (0, gzip.compress(b"log"))}
    assert 'db: "snapshots/*"' in check({"databases": ["db"]}, restic("repo", 0, 1)).suggestions
    assert "snapshots/*" in check({"databases": ["db"]}, files).suggestions


@pytest.mark.parametrize("pattern", ["blog-*", "retired"])
def test_excluding_all_matches_waives_the_age(check, pattern):
    result = check(volume("blog-*"), {"retired/blog-2026-11-01.sql": (64, CUT), **FRESH_DUMP}, exclude=[pattern])
    assert (result.status, result.days, result.verdict.any_age) == (GOOD, 0, ["app_uploads"])


def test_without_a_limit_ages_are_measured_but_not_required(check):
    result = check(volume("uploads-*"), {"uploads-2026-12-05.tar.gz": 30, "images.tar": 90, **FRESH_DUMP}, limit=None)
    assert (result.status, result.days) == (GOOD, 30)
    result = check({"databases": ["db"]}, {}, limit=None)
    assert (result.status, result.days, result.verdict.any_age) == (GOOD, None, ["database app_db"])


def test_age_is_that_of_the_newest_row_although_its_dump_is_new(check):
    assert check(QUERIED, FRESH_DUMP, row_days=1).days == 1


@pytest.mark.parametrize("name", ["shop.sql.gz", "shop.sql.txt", "shop-2027-01-04"])
@pytest.mark.parametrize("has_pattern", [True, False])
def test_unfinished_dump_fails_whatever_its_name(check, name, has_pattern):
    data = database(name) if has_pattern else QUERIED
    assert check(data, {name: (0, gzip.compress(DUMP))}).status == GOOD
    assert check(data, {name: (0, gzip.compress(CUT))}).failed_files == [name]


@pytest.mark.parametrize("data", [QUERIED, database("shop_1.sql", "shop_2.sql"), database("shop_*.sql")])
def test_unfinished_dump_of_the_first_of_two_databases_fails(check, data):
    assert check(data, {"shop_1.sql": (0.01, CUT), "shop_2.sql": (0, DUMP)}).failed_files == ["shop_1.sql"]


@pytest.mark.parametrize("data", [QUERIED, database("db-*")], ids=["query", "pattern"])
@pytest.mark.parametrize(
    ("earlier", "last", "status"),
    [
        pytest.param(DUMP, b"", FAILED, id="the last night is empty"),
        pytest.param(b"", DUMP, GOOD, id="an earlier night is empty"),
        pytest.param(CUT, DUMP, GOOD, id="an earlier night is cut"),
        pytest.param(b"INSERT", b"", GOOD, id="a table that is dumped without comments has no rows"),
    ],
)
def test_only_the_last_night_must_be_complete(check, data, earlier, last, status):
    files = {"db-2027-01-03.gz": (1, gzip.compress(earlier)), "db-2027-01-04.gz": (0, gzip.compress(last))}
    assert check(data, files).status == status


def test_unfinished_dump_that_nothing_names_or_opens_is_not_judged(check):
    assert check(QUERIED, {"manual.sql": (0, CUT), **FRESH_DUMP}, opened=FRESH_DUMP).status == GOOD


@pytest.mark.parametrize("name", ["roles.sql.gz", "users.sql.gz"])
def test_old_dump_without_a_pattern_gets_a_note(check, name):
    result = check(QUERIED, {name: (90, gzip.compress(DUMP)), "images.tar": 90, **FRESH_DUMP})
    assert (result.status, result.days) == (GOOD, 0)
    assert [
        note.endswith(": 1 in b, the oldest from 2026-10-06 12:00 UTC") for note in result.verdict.report.notes
    ] == [True]


@pytest.mark.parametrize(
    ("opened", "status"),
    [([], GOOD), (["blog-2026-11-02.sql"], NOT_PROVEN), (["blog-2026-11-01.sql", "blog-2026-11-02.sql"], GOOD)],
    ids=["retired", "chosen", "fetched"],
)
def test_old_dump_that_the_restore_chooses_needs_a_pattern(check, opened, status):
    files = {"blog-2026-11-01.sql": (64, DUMP), "blog-2026-11-02.sql": (63, DUMP), **FRESH_DUMP}
    result = check(QUERIED, files, opened=[*opened, *FRESH_DUMP])
    assert result.status == status
    assert ('"blog-*.sql"' in result.suggestions) == (status == NOT_PROVEN)


@pytest.mark.parametrize(
    ("days", "entries", "status"),
    [
        (0, {}, GOOD),
        (30, {}, NOT_PROVEN),
        (30, {"backup_files": {"swarm-state": "swarm.*"}}, FAILED),
        (30, {"any_age": ["swarm-state"]}, GOOD),
    ],
)
def test_old_encrypted_state_does_not_pass(check, days, entries, status):
    files = {"swarm.tar.gz.age": (days, ENCRYPTED), **FRESH_DUMP}
    assert check(QUERIED | entries, files, restores_state=True).status == status


@pytest.mark.parametrize(
    ("dump", "as_a_whole", "inside"),
    [((0, DUMP), GOOD, GOOD), ((21, DUMP), NOT_PROVEN, FAILED), ((0, CUT), NOT_PROVEN, FAILED)],
    ids=["good", "old", "cut"],
)
def test_dump_inside_a_fresh_bundle_is_judged(check, dump, as_a_whole, inside):
    files = {"night-2027-01-04.tgz": (0, bundle({"uploads/a": (90, b"photo"), "db/shop.sql": dump}))}
    assert 'db: "night-*.tgz/db/shop.sql"' in check({"databases": ["db"]}, files).suggestions
    assert check(database("night-*.tgz"), files).status == as_a_whole
    assert check(database("night-*.tgz/db/shop.sql"), files).status == inside
    assert check(volume("night-*.tgz"), files).status == GOOD


def test_earlier_bundle_does_not_supply_a_missing_member(check):
    files = {"n-1.tgz": (0.5, bundle({"shop.sql": (0.5, DUMP)})), "n-2.tgz": (0, bundle({"a": (0, b"photo")}))}
    assert check(database("n-*.tgz/shop.sql"), files).status == NOT_PROVEN


def test_more_nights_cause_no_more_reading(check, monkeypatch):
    reads = []
    open_decompressed = dumps.open_decompressed
    monkeypatch.setattr(dumps, "open_decompressed", lambda file: reads.append(file) or open_decompressed(file))

    def count_reads(nights):
        reads.clear()
        files = {f"{job}-{NOW - night * DAY}.sql": (night, DUMP) for job in "ab" for night in range(nights)}
        assert check(database("a-*"), files).status == GOOD
        return len(reads)

    assert count_reads(3) == count_reads(500) > 0
