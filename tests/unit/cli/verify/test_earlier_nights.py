"""`verify --drill` on successive nights: the chain of its results, and the baseline for sizes. The lab is faked."""

import json
import os
import re
import shutil
import time
from datetime import UTC, datetime, timedelta
from itertools import count
from pathlib import Path
from types import SimpleNamespace

import pytest

from fakes.drilled.certified import fake_pytest_main, write_drill
from fakes.real_backup_evidence import restored
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.cli import launcher
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.cli.verify import verify_drill
from swarmdrill._internal.commands.verify.drill import disk_space, request
from swarmdrill._internal.commands.verify.drill.run import RealBackupOutcome
from swarmdrill._internal.commands.verify.history.records import Origin, Part, PastRun, StoreSize, Unit
from swarmdrill._internal.commands.verify.history.store import find_predecessor
from swarmdrill._internal.judge.reasons import Cause, DrillVerdict, Reason
from swarmdrill._internal.lab.machines.containers.provider import Containers
from swarmdrill._internal.reports import signature
from swarmdrill._internal.request.stacks.images import Source

GOOD, FAILED, NOT_PROVEN = ExitStatus.GOOD, ExitStatus.FAILED, ExitStatus.LAB_BROKE
CHAIN = Path("reports/verifications")
FIRST_RUN = "nothing to compare"
ACCEPT = "--accept-size=attachments"
STACK = {
    "version": "3.8",
    "services": {
        "web": {"image": "nginx", "volumes": ["attachments:/files"]},
        "db": {"image": "postgres", "volumes": ["pgdata:/var/lib/postgresql/data"]},
    },
    "volumes": {"attachments": {}, "pgdata": {}},
}


def write_nightly_drill(file="nightly.yaml", data=(), **keys):
    drill = {
        "version": 2,
        "stack": "tracker.yaml",
        "lab": {"managers": 1},
        "keep": ["/backup"],
        "data": {"volumes": ["attachments"], "databases": ["db"], **dict(data)},
        "backup": [{"run": "./backup"}],
        "restore": [{"run": "./restore"}],
    }
    Path(file).write_text(json.dumps(drill | keys))


@pytest.fixture
def night(tmp_path, monkeypatch):
    """Return a function that verifies a backup from which the lab restores so many files and rows."""
    monkeypatch.chdir(tmp_path)
    Path("pytest.toml").write_text("[pytest]\n")
    Path("tracker.yaml").write_text(json.dumps(STACK))
    write_nightly_drill()
    monkeypatch.setenv("SWARMDRILL_STATE_DIR", str(tmp_path / "state"))
    monkeypatch.setattr(Containers, "require", lambda _: None)
    monkeypatch.setattr(Containers, "storage_directories", lambda _: [tmp_path])
    monkeypatch.setattr(request.ImageSources, "source_of", lambda *_: Source.ARCHIVE)
    monkeypatch.setattr(disk_space.shutil, "disk_usage", lambda _: SimpleNamespace(free=10**11))
    # The runs begin a minute apart, and within the last hour.
    starts = (datetime.now(UTC) - timedelta(minutes=50 - number) for number in count())
    clock = SimpleNamespace(now=lambda _: next(starts), fromtimestamp=datetime.fromtimestamp)
    monkeypatch.setattr(verify_drill, "datetime", clock)

    def night(files, *options, size=None, rows=7, drill="nightly.yaml", backup="copy", fails=False, **more):
        """`more` may have the database's `tables`, the files' `version`, and the backup's age as `days_ago`."""
        Path(backup, "manager1").mkdir(parents=True, exist_ok=True)
        Path(backup, "manager1/archive").write_text("data")
        written = time.time() - more.get("days_ago", 0) * 86400
        os.utime(Path(backup, "manager1/archive"), (written, written))
        parts = more.get("tables") and {name: Part(count, name) for name, count in more["tables"].items()}
        fingerprints = (more["version"],) if "version" in more else ()
        sizes = [
            StoreSize("app_db", Unit.ROWS, rows, volumes=("app_pgdata",), parts=parts),
            StoreSize("app_attachments", Unit.FILES, files, fingerprints=fingerprints),
            StoreSize("app_attachments", Unit.BYTES, 21 * files if size is None else size),
        ]
        evidence = restored([Reason(Cause.DATA_STALE, message("old"))] if fails else [])

        def restore(job, *_):
            job.results.append(RealBackupOutcome(evidence, sizes=sizes))
            return GOOD

        with monkeypatch.context() as patch:
            patch.setattr(launcher, "run_job", restore)
            return main(["verify", f"--drill={drill}", "--max-age=any", *options, backup])

    return night


def last_result():
    return json.loads(Path("reports/verification.json").read_bytes())


def archived_files():
    """Return the JSON file and the envelope of the result that was written last."""
    content = Path("reports/verification.json").read_bytes()
    (file,) = (path for path in CHAIN.iterdir() if path.read_bytes() == content)
    return file, file.with_suffix(".dsse.json")


def test_one_of_seven_attachments_is_not_proven_and_both_results_are_kept(night, capsys):
    assert night(7) == GOOD
    assert FIRST_RUN in capsys.readouterr().out
    _, first_envelope = archived_files()
    assert night(1) == NOT_PROVEN
    printed = capsys.readouterr().out
    assert "app_attachments is not proven" in printed
    assert "files: 1, before: 7" in printed
    assert "--accept-size=app_attachments" in printed
    assert [entry["name"] for entry in last_result()["missing_proof"]] == ["app_attachments"]
    assert "not proven" in Path("reports/junit/scenarios.xml").read_text()
    for envelope in (first_envelope, archived_files()[1]):
        assert main(["verify-certificate", str(envelope)]) == GOOD
    capsys.readouterr()
    assert main(["certificates"]) == FAILED
    assert re.findall(r":\d\d  (\w+) +a procedure: copy", capsys.readouterr().out) == ["good", "unknown"]


@pytest.mark.parametrize(
    ("second", "status"),
    [
        ({"files": 4, "size": 500, "rows": 50}, GOOD),
        ({"files": 800, "size": 9000, "rows": 9000}, GOOD),
        ({"files": 3, "size": 1000, "rows": 100}, NOT_PROVEN),
        ({"files": 8, "size": 499, "rows": 100}, NOT_PROVEN),
        ({"files": 0, "size": 0, "rows": 100}, NOT_PROVEN),
        ({"files": 8, "size": 1000, "rows": 49}, NOT_PROVEN),
        ({"files": 8, "size": 1000, "rows": None}, NOT_PROVEN),
    ],
    ids=["half", "grown", "files", "bytes", "no files", "rows", "rows unknown"],
)
def test_each_unit_needs_half_of_its_median(night, second, status):
    assert night(8, size=1000, rows=100) == GOOD
    assert night(**second) == status


def test_small_stores_baseline_is_the_median_of_the_last_seven_good_runs(night):
    for files in (10, 10, 10, 10, 10, 20, 40, 40, 9000):
        assert night(files) == GOOD
    assert night(9999, fails=True) == FAILED
    for _ in range(8):  # a loss does not become normal by lasting
        assert night(9) == NOT_PROVEN
    assert night(10) == GOOD
    assert [(size["median"], size["runs"]) for size in last_result()["sizes"]] == [(7, 7), (20, 7), (420, 7)]


def test_accepted_size_is_the_next_nights_baseline_for_that_store_only(night):
    for _ in range(3):
        night(70, rows=100)
    assert night(10, ACCEPT, rows=10) == NOT_PROVEN
    assert night(10, ACCEPT, rows=100) == GOOD
    assert night(10, rows=100) == GOOD
    assert night(4, rows=100) == NOT_PROVEN
    assert night(10, rows=10) == NOT_PROVEN


@pytest.mark.parametrize("key", ["may_shrink", "accept_unproven"])
@pytest.mark.parametrize("database", ["db", "pgdata"])
def test_drill_can_exempt_a_database(night, key, database, capsys):
    write_nightly_drill(data={key: [database]})
    night(7, rows=100)
    capsys.readouterr()
    assert night(7, rows=1) == GOOD
    assert re.search("database app_db is not (judged|proven)", capsys.readouterr().out)
    assert night(1, rows=1) == NOT_PROVEN


WIKI = {"table wiki.text": 20000, "table wiki.acme_users": 200, "table wiki.watchlist": 1000}


def test_vanished_tables_are_named_only_in_the_private_log(night, capsys):
    assert night(7, rows=21200, tables=WIKI) == GOOD
    assert night(7, rows=19000, tables={"table wiki.text": 19000}) == NOT_PROVEN
    printed = capsys.readouterr().out
    assert "have vanished (tables: 2, rows: 1,200)" in printed
    assert "table wiki.acme_users: vanished, before: 200" in Path(last_result()["private_log"]).read_text()
    reports = [path.read_bytes() for path in Path("reports").rglob("*") if path.is_file()]
    assert not any(b"acme" in content for content in (*reports, printed.encode()))
    assert night(7, "--accept-size=db", rows=19000, tables={"table wiki.text": 19000}) == GOOD
    assert night(7, rows=19000, tables={"table wiki.text": 19000}) == GOOD


def test_results_of_another_key_count_by_their_sums(night):
    signature.generate_key_pair(Path("other.key"))
    assert night(7, rows=21200, tables=WIKI) == GOOD
    assert night(7, "--key=other.key", rows=17000, tables=WIKI | {"table wiki.text": 15800}) == NOT_PROVEN
    assert night(7, "--key=other.key", rows=21200, tables=WIKI) == GOOD


@pytest.mark.parametrize(
    ("key", "status"), [("any_age", GOOD), ("accept_unproven", NOT_PROVEN), ("may_shrink", NOT_PROVEN)]
)
def test_only_any_age_waives_a_standstill(night, key, status, capsys):
    write_nightly_drill(data={key: ["attachments"]})
    for days_ago in range(12, 6, -1):
        assert night(7, version=f"of {days_ago}", days_ago=days_ago) == GOOD
    assert night(7, version="of 7", days_ago=7) == GOOD  # the same backup once more
    assert night(7, version="of 7", days_ago=3) == GOOD
    capsys.readouterr()
    assert night(7, version="of 7") == status
    printed = capsys.readouterr().out
    assert ("have not changed since" in printed) == (status == NOT_PROVEN)
    assert "accept_unproven" not in printed
    assert "of 7" not in json.dumps(last_result()["sizes"])


def test_unknown_names_are_refused(night, capsys):
    assert night(7, "--accept-size=attachmnts") == ExitStatus.BAD_REQUEST
    assert main(["verify", "--offline", ACCEPT, "copy"]) == ExitStatus.BAD_REQUEST
    write_nightly_drill(data={"may_shrink": ["queue"]})
    assert night(7) == ExitStatus.BAD_REQUEST
    errors = capsys.readouterr().err
    assert errors.count("is not a listed store or database. Choose from: app_attachments") == 2
    assert "--accept-size can be used only with --drill" in errors


class TestSameDrill:
    @pytest.mark.parametrize("edit", [{"name": "renamed"}, {"restore": [{"run": "./new"}]}])
    def test_edited_drill_keeps_its_baseline(self, night, edit):
        night(7)
        write_nightly_drill(**edit)
        assert night(1) == NOT_PROVEN
        assert night(7) == GOOD
        assert main(["certificates", "--max-age=1h"]) == GOOD

    def test_moved_drill_and_dated_copies_keep_their_baseline(self, night):
        night(7, backup="2027-01-01")
        assert night(1, backup="2027-01-02") == NOT_PROVEN
        Path("nightly.yaml").rename("moved.yaml")
        assert night(1, drill="moved.yaml", backup="2027-01-03") == NOT_PROVEN

    def test_two_drills_do_not_mix(self, night, capsys):
        write_nightly_drill("small.yaml")
        night(70)
        assert night(7, drill="small.yaml") == GOOD
        assert capsys.readouterr().out.count(FIRST_RUN) == 2
        assert night(7) == NOT_PROVEN
        assert night(7, drill="small.yaml") == GOOD
        assert main(["certificates"]) == FAILED

    def test_two_swarms_with_one_drill_do_not_mix(self, night):
        def verify(host, files):
            write_nightly_drill(lab={"managers": 1, "nodes": {"manager1": {"hostname": host}}})
            return night(files, backup=host)

        assert [verify("big", 70), verify("small", 7)] == [GOOD, GOOD]
        assert [verify("big", 7), verify("small", 7)] == [NOT_PROVEN, GOOD]
        assert main(["certificates"]) == FAILED

    def test_test_of_another_copy_leaves_the_nightly_runs_alone(self, night):
        night(70)
        assert night(7, backup="last-year") == NOT_PROVEN
        assert night(7, ACCEPT, backup="last-year") == GOOD
        assert night(7, backup="last-year", fails=True) == FAILED
        assert night(7) == NOT_PROVEN
        assert night(70) == GOOD
        assert main(["certificates"]) == GOOD

    @pytest.mark.parametrize(
        ("swarm", "directory", "predecessor"), [("a", "new", "a"), ("c", "new", ""), ("c", "b", "b"), ("a", "b", "a")]
    )
    def test_swarms_are_told_apart_by_id_unless_one_was_rebuilt(self, tmp_path, swarm, directory, predecessor):
        def run(swarm, directory):
            origin = Origin("drill.yaml", directory, swarm_ids=(swarm,))
            return PastRun(name="shop", verdict="good", issued="2027-01-01T00:00Z", backup=directory, origin=origin)

        runs = {"a": run("a", "a"), "b": run("b", "b")}
        assert find_predecessor(runs, run(swarm, directory), tmp_path, has_own_name=True) == predecessor


DAMAGE = {
    "edited": lambda file, _: file.write_text(file.read_text().replace('"amount": 7', '"amount": 1')),
    "unsigned": lambda _, envelope: envelope.unlink(),
    "truncated": lambda _, envelope: envelope.write_bytes(envelope.read_bytes()[:99]),
    "emptied": lambda file, envelope: (file.write_text(""), envelope.write_text("")),
}


class TestDamagedChain:
    @pytest.mark.parametrize("damage", DAMAGE)
    def test_damaged_result_prevents_a_pass_until_the_sizes_are_accepted(self, night, damage, capsys):
        night(7)
        DAMAGE[damage](*archived_files())
        assert night(7) == NOT_PROVEN
        assert "an earlier result is damaged" in capsys.readouterr().out
        assert night(1) == NOT_PROVEN
        assert night(7, ACCEPT, "--accept-size=db") == GOOD
        assert night(7) == GOOD
        assert main(["certificates", "--metrics=chain.prom"]) == FAILED
        assert not re.search(r"^swarmdrill_certificate_problems.* 0\.0$", Path("chain.prom").read_text(), re.MULTILINE)

    @pytest.mark.parametrize("damage", DAMAGE)
    def test_result_that_is_put_back_is_the_baseline_again(self, night, damage):
        night(7)
        intact = {path: path.read_bytes() for path in archived_files()}
        DAMAGE[damage](*intact)
        assert night(1) == NOT_PROVEN
        for path, content in intact.items():
            path.write_bytes(content)
        assert night(1) == NOT_PROVEN
        assert night(7) == GOOD
        assert main(["certificates"]) == GOOD

    def test_oldest_results_may_be_deleted_but_no_others(self, night, tmp_path):
        kept = []
        for _ in range(4):
            night(7)
            kept.append(archived_files())
        shutil.copytree(CHAIN, tmp_path / "saved")
        for path in kept[2]:
            path.unlink()
        assert night(7) == NOT_PROVEN
        shutil.copytree(tmp_path / "saved", CHAIN, dirs_exist_ok=True)
        for path in kept[0]:
            path.unlink()
        assert night(7) == GOOD

    def test_result_of_another_key_can_raise_the_baseline_but_not_lower_it(self, night, capsys):
        signature.generate_key_pair(Path("other.key"))
        night(70)
        assert night(7, "--key=other.key") == NOT_PROVEN
        assert "signed with another key" in capsys.readouterr().out
        assert night(7, "--key=other.key", ACCEPT) == GOOD
        assert night(7) == NOT_PROVEN


class TestCertificates:
    @staticmethod
    def certify(verdict):
        write_drill(Path())
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(pytest, "main", fake_pytest_main(verdict))
            main(["certify"])

    def test_neither_kind_hides_a_failure_of_the_other(self, night):
        self.certify(DrillVerdict.DOES_NOT)
        night(7)
        assert main(["certificates"]) == FAILED
        night(1)
        time.sleep(1)  # certificates are ordered by whole seconds, and only a faked drill is quicker than that
        self.certify(DrillVerdict.RESTORES)
        assert main(["certificates", "--metrics=chain.prom"]) == FAILED
        verdicts = re.findall(r'certificate_(\w*verdict).*verdict="(\S+)"} 1', Path("chain.prom").read_text())
        assert {("verdict", "restores"), ("verification_verdict", "unknown")} <= {*verdicts}
        night(7)
        assert main(["certificates", "--max-age=1h", "--require-latest"]) == GOOD

    def test_verification_leaves_the_certificates_evidence(self, night, capsys):
        self.certify(DrillVerdict.RESTORES)
        files = [*Path("reports").glob("certificate*"), *Path("reports").glob("certificate*/**/*")]
        before = {path: path.read_bytes() for path in files if path.is_file()}
        night(7)
        assert {path: path.read_bytes() for path in before} == before
        capsys.readouterr()
        assert main(["verify-certificate", "reports"]) == GOOD
        assert "another run" not in capsys.readouterr().out

    def test_max_age_needs_a_recent_good_run(self, night, capsys):
        night(7)
        assert main(["certificates", "--max-age=30m"]) == FAILED
        assert "the last passing drill was" in capsys.readouterr().out


def test_page_is_signed_and_loads_nothing(night):
    write_nightly_drill(name="<script>tracker")
    night(7)
    night(1)
    page = Path("reports/verification.html")
    assert "shrunk more than usual" in page.read_text()
    assert not re.search(r"<script|<link|src=|href=|url\(|@import", page.read_text())
    page.write_text(page.read_text().replace("shrunk more than usual", "fine"))
    assert main(["verify-certificate", "reports/verification.dsse.json"]) == FAILED
