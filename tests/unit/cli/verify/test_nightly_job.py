"""`verify --drill` as a job that runs for a year: runs without a verdict, `--check`, `--quiet` and a night's page."""

import errno
import json
import os
import re
import tarfile
import time
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from fakes.nightly_job import NightlyJob, read_verdicts, write_drill
from fakes.real_backup_evidence import restored
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.cli import launcher
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.commands.certify.certificate import listing
from swarmdrill._internal.commands.verify.history import starts, store
from swarmdrill._internal.reports import signature

GOOD, FAILED, BAD_REQUEST = ExitStatus.GOOD, ExitStatus.FAILED, ExitStatus.BAD_REQUEST
REPORTS = Path("reports")


@pytest.fixture
def job(tmp_path, monkeypatch):
    return NightlyJob(tmp_path, monkeypatch)


def snapshot():
    return {path: path.read_bytes() for path in (*REPORTS.rglob("*"), Path("verify.prom")) if path.is_file()}


class TestRunWithoutVerdict:
    def test_another_drill_does_not_bring_the_old_pass_back(self, job):
        write_drill("other.yaml", name="other")
        assert job.run() == job.run(drill="other.yaml") == GOOD
        assert main(["verify", "--drill=drill.yaml", "no-such-copy"]) == BAD_REQUEST
        assert read_verdicts() == (FAILED, {"shop": "unknown", "other": "good"})
        assert job.run(drill="other.yaml") == GOOD
        assert read_verdicts() == (FAILED, {"shop": "unknown", "other": "good"})
        assert job.run() == GOOD
        assert read_verdicts() == (GOOD, {"shop": "good", "other": "good"})

    def test_another_swarm_of_the_same_drill_does_not_either(self, job):
        def verify(host, *options):
            write_drill(lab={"managers": 1, "nodes": {"manager1": {"hostname": host}}})
            return job.run(*options, backup=host)

        assert [verify("big"), verify("small"), verify("big", "--timeout-scale=x")] == [GOOD, GOOD, BAD_REQUEST]
        assert verify("small") == GOOD
        assert read_verdicts() == (FAILED, {"shop": "unknown"})
        assert verify("big") == GOOD
        assert read_verdicts() == (GOOD, {"shop": "good"})

    @pytest.mark.parametrize(
        "option", ["--timeout-scale=x", "--no-such-option", "--lang=tlh", "--key", "--drill=absent.yaml", "--drill"]
    )
    def test_wrong_option_counts_until_the_next_result(self, job, option):
        assert job.run() == GOOD
        assert job.run(option) == BAD_REQUEST
        assert read_verdicts() == (FAILED, {"shop": "unknown"})
        assert re.findall(r'verdict="(\w+)"} 1', Path("verify.prom").read_text()) == ["unknown"]
        assert job.run() == GOOD
        assert read_verdicts() == (GOOD, {"shop": "good"})

    def test_help_is_no_run(self, job):
        job.run()
        before = snapshot()
        assert job.run("--help") == GOOD
        assert snapshot() == before

    def test_refused_command_leaves_a_foreign_file_alone(self, job):
        Path("verify.prom").write_text("mine")
        assert job.run("--no-such-option") == BAD_REQUEST
        assert Path("verify.prom").read_text() == "mine"

    def test_run_that_is_going_on_only_warns(self, job):
        job.run()
        with starts.marking(REPORTS, store.locate(Path("drill.yaml"), Path("copy"), REPORTS)):
            assert read_verdicts() == (GOOD, {"shop": "good"})
            assert main(["certificates", "--require-latest"]) == FAILED
        assert read_verdicts() == (FAILED, {"shop": "unknown"})

    def test_marker_of_an_earlier_version_counts(self, job):
        job.run()
        marker = REPORTS / "swarmdrill-last-verification.txt"
        marker.write_text(next((REPORTS / "verifications").iterdir()).name.partition("-")[0])
        assert read_verdicts() == (GOOD, {"shop": "good"})
        marker.write_text(f"{datetime.now(UTC) + timedelta(seconds=2):%Y%m%dT%H%M%SZ}")
        assert read_verdicts() == (FAILED, {"shop": "unknown"})

    @pytest.mark.parametrize(
        ("hours", "options", "expected"),
        [
            (25, (), (GOOD, {"shop": "good"})),
            (27, (), (FAILED, {"shop": "unknown"})),
            (27, ("--max-age=8d",), (GOOD, {"shop": "good"})),
            (9999, ("--max-age=any",), (GOOD, {"shop": "good"})),
        ],
    )
    def test_pass_expires_after_a_night(self, job, monkeypatch, hours, options, expected):
        job.run()
        monkeypatch.setattr(listing, "age", lambda _: timedelta(hours=hours))
        assert read_verdicts(*options) == expected


@pytest.mark.parametrize("accepted", [[], ["uploads"]])
def test_empty_archive_fails_even_if_its_store_may_be_unproven(job, accepted):
    write_drill(data={"accept_unproven": accepted})
    job.run()
    tarfile.open("copy/manager1/uploads.tgz", "w:gz").close()
    job.evidence = restored(unproven=["app_uploads"])
    assert job.run() == FAILED


class TestCheck:
    def test_good_request_boots_no_lab_and_changes_nothing(self, job, capsys):
        job.run()
        before = snapshot()
        capsys.readouterr()
        assert job.run("--check") == GOOD
        assert capsys.readouterr().out == "✓ drill.yaml: no problems found\n"
        assert (snapshot(), job.restores) == (before, 1)

    def test_old_part_beside_a_new_one_gets_a_warning(self, job, capsys):
        job.run()
        Path("copy/manager1/job.log").write_text("done")
        os.utime("copy/manager1/uploads.tgz", (0, time.time() - 40 * 86400))
        capsys.readouterr()
        assert job.run("--check") == GOOD
        assert re.search(r"uploads.tgz in .* is the newest of its kind", " ".join(capsys.readouterr().err.split()))

    @pytest.mark.parametrize(
        ("argument", "is_absent"),
        [
            ("/backup/latest", True),
            ('"/backup/latest/uploads.tgz"', True),
            ("/backup/uploads.tgz", False),
            ("/backup/uploads-$DAY.tgz", False),
            ("/backup/up*", False),
            ("/mnt/backup/latest", False),
            ("/backup/.", False),
        ],
    )
    def test_path_that_the_copy_lacks_gets_a_warning(self, job, capsys, argument, is_absent):
        write_drill(restore=[{"run": f"./restore {argument}"}], variables={"DAY": "1"})
        assert job.run("--check") == GOOD
        warnings = " ".join(capsys.readouterr().err.split())
        assert ("copy/manager1 stands for /backup on manager1" in warnings) is is_absent

    @pytest.mark.parametrize(
        ("data", "option", "error"),
        [
            ({"backup_files": {}}, "--max-age=26h", "backup_files"),
            ({"exclude": []}, "--max-age=26h", "cache"),
            ({}, "--env=UNSET_PASSWORD", "not set"),
            ({}, "--accept-size=upload", "--accept-size"),
            ({}, "--key=compose.yaml", "not a private key"),
            ({}, "--timeout-scale=x", "--timeout-scale"),
        ],
    )
    def test_mistake_exits_2_and_leaves_the_last_verdict(self, job, capsys, data, option, error):
        job.run()
        before = snapshot()
        write_drill(data=data)
        assert job.run("--check", option) == BAD_REQUEST
        assert error in capsys.readouterr().err
        assert snapshot() == before

    def test_old_copy_is_only_a_warning(self, job, capsys):
        job.run()
        os.utime("copy/manager1/uploads.tgz", (1e9, 1e9))
        capsys.readouterr()
        assert job.run("--check", "--json") == GOOD
        (drill,) = json.loads(capsys.readouterr().out)["drills"]
        assert any("older than 26h" in warning for warning in drill["warnings"])

    def test_needs_a_drill(self, job):
        assert main(["verify", "--check", "copy"]) == BAD_REQUEST


class TestCheckOfProof:
    QUERY_LINE = "{service: db, exec: COMMAND, min: NUMBER}"

    @pytest.fixture
    def check(self, job, capsys):
        stack = json.loads(Path("compose.yaml").read_text())
        stack["services"]["db"] = {"image": "postgres:17", "volumes": ["rows:/var/lib/postgresql/data"]}
        stack["volumes"]["rows"] = {}
        Path("compose.yaml").write_text(json.dumps(stack))

        def run(**data):
            write_drill(data={"databases": ["db"], **data})
            return job.run("--check"), capsys.readouterr().err

        return run

    @pytest.mark.parametrize(
        ("query", "accepted", "expected"),
        [
            (None, [], BAD_REQUEST),
            ({}, [], BAD_REQUEST),
            ({"test_only": True}, [], BAD_REQUEST),
            ({"min": 5, "service": "web"}, [], BAD_REQUEST),
            ({"min": 5}, [], GOOD),
            ({"max_age": "26h"}, [], GOOD),
            (None, ["db"], GOOD),
        ],
    )
    def test_database_needs_a_query_or_acceptance(self, check, query, accepted, expected):
        queries = [] if query is None else [{"service": "db", "exec": "count"} | query]
        status, error = check(queries=queries, accept_unproven=accepted, any_age=["db"])
        assert (status, self.QUERY_LINE in error) == (expected, expected == BAD_REQUEST)

    @pytest.mark.parametrize(("queries", "mentions"), [([], 1), ([{"service": "db", "exec": "count", "min": 5}], 0)])
    def test_advice_on_age_asks_for_a_query_only_if_there_is_none(self, check, queries, mentions):
        status, error = check(queries=queries)
        assert (status, error.count(self.QUERY_LINE)) == (BAD_REQUEST, mentions)
        assert "data.backup_files" in error


@pytest.mark.parametrize("carry", [[], ["restore"]])
def test_check_warns_of_a_restore_script_that_is_not_carried(job, capsys, carry):
    for script in ("backup", "restore"):
        Path(script).write_text("#!/bin/sh\n")
        Path(script).chmod(0o755)
    write_drill(carry=carry)
    assert job.run("--check", "--json") == GOOD
    (drill,) = json.loads(capsys.readouterr().out)["drills"]
    assert ["A step names restore," in warning for warning in drill["warnings"]] == ([] if carry else [True])


@pytest.mark.parametrize(("doubts", "verdict"), [([], "✓ the restore succeeded"), (["Lost"], "? no verdict")])
def test_quiet_prints_the_verdict_once_with_the_name(job, capsys, doubts, verdict):
    job.evidence = restored(doubts=doubts)
    job.run("--quiet")
    first, *rows = capsys.readouterr().out.splitlines()
    assert first == f"{verdict}: shop"
    assert rows
    assert all(row.startswith("  ") for row in rows)


class TestPageOfTheYear:
    PAGE = REPORTS / "verifications.html"

    def read_headlines(self, page=PAGE):
        return re.findall(r'<p class="verdict \w+">.*(no verdict|good)\.?</p>', page.read_text())

    @pytest.mark.parametrize("option", ["no-such-copy", "--no-such-option", "--lang=tlh", "--key", "--key=absent"])
    def test_refused_run_replaces_the_pass_until_the_next_result(self, job, option):
        job.run()
        assert job.run(option) == BAD_REQUEST
        assert self.read_headlines() == ["no verdict"]
        assert main(["certificates", "--page=y.html"]) == FAILED
        assert self.read_headlines(Path("y.html")) == ["no verdict"]
        job.run()
        assert self.read_headlines() == ["good"]

    def test_killed_run_leaves_no_pass(self, job, monkeypatch):
        job.run()
        during_restore = []

        def read_page_and_restore(*arguments, restore=launcher.run_job):
            during_restore.extend(self.read_headlines())
            return restore(*arguments)

        monkeypatch.setattr(launcher, "run_job", read_page_and_restore)
        job.run()
        assert (during_restore, self.read_headlines()) == (["no verdict"], ["good"])

    def test_other_drill_keeps_its_pass_and_does_not_hide_the_refusal(self, job):
        write_drill("other.yaml", name="other")
        job.run()
        job.run("--no-such-option")
        job.run(drill="other.yaml")
        assert self.read_headlines() == ["good", "no verdict"]

    def test_own_key_is_used_and_the_page_goes_if_no_key_fits(self, job):
        signature.generate_key_pair(Path("own.key"))
        job.run("--key=own.key")
        job.run("--key=own.key", "--no-such-option")
        assert self.read_headlines() == ["no verdict"]
        job.run("--key=own.key")
        job.run("--key=mistyped.key")
        assert not self.PAGE.exists()

    @pytest.mark.parametrize("options", [(), ("--no-such-option",)])
    def test_full_disk_leaves_neither_a_part_nor_the_old_pass(self, job, monkeypatch, options):
        job.run()

        def write_until_full(path, content, write=Path.write_bytes):
            if self.PAGE.name not in path.name:
                return write(path, content)
            write(path, content[:4096])
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

        monkeypatch.setattr(Path, "write_bytes", write_until_full)
        assert job.run(*options) == (BAD_REQUEST if options else GOOD)
        assert not [*REPORTS.glob(f"*{self.PAGE.name}*")]


def test_metrics_have_each_stores_size_and_count_accepted_data(job):
    write_drill(data={"accept_unproven": ["uploads"]})
    job.evidence = restored(unproven=["app_uploads"])
    assert job.run() == GOOD
    metrics = Path("verify.prom").read_text()
    assert 'swarmdrill_verify_store_files{file="verify.prom",store="app_uploads"} 5.0' in metrics
    assert 'swarmdrill_verify_store_bytes{file="verify.prom",store="app_uploads"} 700.0' in metrics
    assert 'swarmdrill_verify_unproven{file="verify.prom"} 1.0' in metrics


def test_page_names_the_restored_pattern_the_exclusions_and_the_placeholders(job):
    write_drill(data={"backup_files": {"uploads": "uploads*.tgz"}, "ignore": ["*.<b>"]})
    job.run()
    Path("copy/manager1/uploads-before.tgz").write_text("data")
    os.utime("copy/manager1/uploads-before.tgz", (time.time() - 86400,) * 2)
    job.unopened = "uploads-before.tgz"
    assert job.run() == GOOD
    page = (REPORTS / "verification.html").read_text()
    for name in ("uploads*.tgz in copy/manager1", "app_cache", "api_key", "*.&lt;b&gt;"):
        assert re.search(f"<code>[^<]*{re.escape(name)}</code>", page)
    assert "files: 1, the newest from" in page
    assert "uploads.tgz" not in page


def test_page_does_not_name_files_that_only_a_wildcard_matches(job):
    write_drill(data={"backup_files": {"uploads": "files/**"}})
    Path("copy/manager1/files").mkdir(parents=True)
    Path("copy/manager1/files/alice-passport.jpg").write_text("data")
    assert job.run() == GOOD
    assert "files/**" in (REPORTS / "verification.html").read_text()
    assert not any(b"alice" in content for content in snapshot().values())


def test_each_run_updates_the_page_of_the_year_unless_the_file_is_foreign(job, capsys):
    page = REPORTS / "verifications.html"
    job.run()
    job.run()
    assert "good: <strong>2</strong>" in page.read_text()
    assert main(["certificates", "--page=year.html"]) == GOOD
    assert "good: <strong>2</strong>" in Path("year.html").read_text()
    page.write_text("mine")
    assert job.run() == GOOD
    assert "verifications.html is out of date" in capsys.readouterr().err
    assert main(["certificates", f"--page={page}"]) == BAD_REQUEST
    assert page.read_text() == "mine"
