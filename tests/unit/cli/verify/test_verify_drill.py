"""`swarmdrill verify --drill` with a fake lab: the lab's settings, refused input, the signed result and the metrics.

The real password, "real-4111", must not appear in any output.
"""

import json
import os
from pathlib import Path
from types import SimpleNamespace

import pytest

from fakes.real_backup_evidence import restored
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.cli import launcher
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.commands.verify.drill import disk_space, request
from swarmdrill._internal.commands.verify.drill.run import RealBackupOutcome
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.lab.machines.containers.provider import Containers
from swarmdrill._internal.request.stacks.images import Source

DRILL = """version: 1
stack: compose.yaml
lab: {managers: 1, network: isolated, allow: [db.example], nodes: {manager1: {hostname: prod-a, address: 192.0.2.11}}}
variables: {PASSWORD: for-the-lab}
keep: [/backup]
"""
LONG_AGO = 1e9  # a modification time in 2001
STEPS = "backup: [{run: ./backup}]\nrestore: [{run: ./restore}]\n"


class FakeLab:
    """Replaces `launcher.run_job`: records the `request` and `settings` that it gets, and reports `outcome`."""

    def __init__(self):
        self.outcome = RealBackupOutcome(restored(), restore_seconds=12.0)
        self.request = None
        self.settings = None

    def __call__(self, job, _scenario, settings, _arguments):
        self.request, self.settings = job.request, settings
        job.results.append(self.outcome)
        return ExitStatus.GOOD


@pytest.fixture
def lab(tmp_path, monkeypatch):
    """A `FakeLab`, in a project with a drill, a stack and the backup directory `backup`. Host checks always pass."""
    monkeypatch.chdir(tmp_path)
    Path("pytest.toml").write_text("[pytest]\n")
    Path("drill.yaml").write_text(DRILL + STEPS)
    Path("compose.yaml").write_text('version: "3.8"\nservices: {web: {image: nginx}}\n')
    Path("backup/prod-a").mkdir(parents=True)
    Path("backup/prod-a/dump").write_text("rows")
    monkeypatch.setenv("PASSWORD", "real-4111")
    lab = FakeLab()
    monkeypatch.setattr(launcher, "run_job", lab)
    monkeypatch.setattr(Containers, "require", lambda _: None)
    monkeypatch.setattr(Containers, "storage_directories", lambda _: [tmp_path])
    monkeypatch.setattr(request.ImageSources, "source_of", lambda *_: Source.BUILT_IN)
    monkeypatch.setattr(disk_space.shutil, "disk_usage", lambda _: SimpleNamespace(free=10**11))
    monkeypatch.setenv("SWARMDRILL_STATE_DIR", str(tmp_path / "state"))
    return lab


def verify(*argv):
    """Run `verify --drill`, which writes reports/ and metrics.prom, and return its exit status."""
    options = (f"--reports-dir={Path.cwd()}/reports", "--metrics=metrics.prom")
    return main(["verify", "--drill=drill.yaml", *options, *argv])


def test_lab_is_isolated_is_not_kept_and_gets_the_real_password(lab, monkeypatch):
    monkeypatch.setenv("SWARMDRILL_KEEP", "always")
    assert verify("--env=PASSWORD", "--json", "backup") == ExitStatus.GOOD
    drill = lab.request.drill.spec
    assert drill.lab.is_isolated is True
    assert drill.lab.allow == []
    assert drill.variables == {"PASSWORD": "real-4111"}
    assert lab.settings.keep == "never"
    assert lab.settings.registry is False


def test_result_and_metrics_describe_the_restore_without_the_password(lab, capsys):
    assert verify("--env=PASSWORD", "--json", "backup") == ExitStatus.GOOD
    out, err = capsys.readouterr()
    assert out == Path("reports/verification.json").read_text()
    assert json.loads(out)["nodes"] == {"manager1": "prod-a 192.0.2.11"}
    assert "real-4111" not in out + err + repr(lab.request)
    assert 'swarmdrill_verify_restore_duration_seconds{file="metrics.prom"} 12.0' in Path("metrics.prom").read_text()


@pytest.mark.usefixtures("lab")
def test_changed_result_fails_the_signature_check(capsys):
    assert verify("--env=PASSWORD", "--json", "backup") == ExitStatus.GOOD
    out = capsys.readouterr().out
    check = ["verify-certificate", "reports/verification.dsse.json"]
    assert main(check) == ExitStatus.GOOD
    Path("reports/verification.json").write_text(out.replace("12.0", "1.0"))
    assert main(check) == ExitStatus.FAILED


@pytest.mark.parametrize(
    ("source", "notes"),
    [
        pytest.param(
            Source.BUILT_IN, ["app_web: the lab's built-in nginx replaces the official image"], id="built-in image"
        ),
        pytest.param(Source.ARCHIVE, [], id="image from an archive"),
    ],
)
@pytest.mark.usefixtures("lab")
def test_result_says_when_the_labs_nginx_replaces_the_official_image(monkeypatch, source, notes):
    monkeypatch.setattr(request.ImageSources, "source_of", lambda *_: source)
    assert verify("backup") == ExitStatus.GOOD
    all_notes = json.loads(Path("reports/verification.json").read_bytes())["notes"]
    assert [each for each in all_notes if "nginx" in each] == notes


@pytest.mark.parametrize(
    ("unknown_causes", "is_good"),
    [
        pytest.param([], True, id="good"),
        pytest.param([message("a volume was not checked")], False, id="unknown"),
    ],
)
def test_only_a_good_backup_has_a_time_at_which_every_check_passed(lab, capsys, unknown_causes, is_good):
    lab.outcome.recovery_seconds = 17.0
    # There are no findings, so the backup is good unless something makes the verdict unknown.
    lab.outcome.evidence = restored(doubts=unknown_causes)
    verify("backup")
    printed = capsys.readouterr().out
    assert "the restore steps took 12 s" in printed
    assert ("every check passed after 17 s" in printed) == is_good
    assert ('recovery_duration_seconds{file="metrics.prom"} 17.0' in Path("metrics.prom").read_text()) == is_good


@pytest.mark.parametrize(
    ("evidence", "status", "verdict"),
    [
        pytest.param(restored([Reason(Cause.DATA_EMPTY, message("empty"))]), ExitStatus.FAILED, "failed", id="failed"),
        pytest.param(restored(doubts=[message("lab")]), ExitStatus.LAB_BROKE, "unknown", id="unknown"),
    ],
)
def test_verdict_decides_exit_code_and_metrics(lab, evidence, status, verdict):
    lab.outcome.evidence = evidence
    assert verify("backup") == status
    assert f'verdict="{verdict}"}} 1.0' in Path("metrics.prom").read_text()


@pytest.mark.parametrize(
    ("argv", "error"),
    [
        pytest.param(["--env=PASSWORD=real-4111", "backup"], "only a variable's name", id="--env with a value"),
        # The user passed the password itself by mistake, so the error must not repeat the name.
        pytest.param(["--env=real4111", "backup"], "not set", id="--env of an unset variable"),
        pytest.param(["--offline", "backup"], "--offline cannot be used with --drill", id="--offline"),
        pytest.param(["--provider=libvirt", "backup"], "must not run a real backup", id="libvirt"),
        pytest.param(["backup/prod-a/dump"], "name one directory", id="a file"),
        pytest.param(["missing"], "does not exist", id="missing directory"),
    ],
)
def test_bad_request_boots_nothing_and_leaves_no_old_success(lab, capsys, argv, error):
    # An earlier, successful run left these two files.
    Path("metrics.prom").write_text('swarmdrill_verify_verdict{verdict="good"} 1.0')
    Path("reports").mkdir()
    Path("reports/verification.json").write_text('{"format": "urn:swarmdrill:verification:v1"}')
    assert verify(*argv) == ExitStatus.BAD_REQUEST
    printed = capsys.readouterr().err
    assert error in printed
    assert "4111" not in printed
    assert 'verdict="unknown"} 1.0' in Path("metrics.prom").read_text()
    assert lab.request is None
    assert not Path("reports/verification.json").exists()


def test_python_procedure_is_refused_without_being_imported(lab, capsys):
    Path("drill.yaml").write_text(f"{DRILL}procedure: mine.py:Mine\n")
    Path("mine.py").write_text("open('imported', 'w')")
    assert verify("backup") == ExitStatus.BAD_REQUEST
    assert "outside the lab's isolation" in capsys.readouterr().err
    assert not Path("imported").exists()


def test_nothing_is_written_into_the_backup(lab):
    assert verify("--reports-dir=backup/reports", "backup") == ExitStatus.BAD_REQUEST
    assert verify("--metrics=backup/metrics", "backup") == ExitStatus.BAD_REQUEST
    assert [each.name for each in Path("backup").iterdir()] == ["prod-a"]


def test_empty_or_old_backup_fails_without_a_lab(lab, capsys):
    os.utime("backup/prod-a/dump", (0, LONG_AGO))
    assert verify("--max-age=26h", "backup") == ExitStatus.FAILED
    Path("backup/prod-a/dump").write_text("")
    assert verify("backup") == ExitStatus.FAILED
    printed = capsys.readouterr().out
    assert printed.index("[stale-backup]") < printed.index("[nothing-backed-up]")
    assert lab.request is None


def test_backup_from_the_future_is_not_called_old(lab, capsys):
    os.utime("backup/prod-a/dump", (0, 4_000_000_000))
    assert verify("--max-age=26h", "backup") == ExitStatus.FAILED
    printed = capsys.readouterr().out
    assert "dated in the future" in printed
    assert "older than" not in printed
    assert "1970" not in printed


def test_backup_that_does_not_fit_is_unknown(lab, monkeypatch):
    monkeypatch.setattr(disk_space, "RESERVE_BYTES", 10**18)
    assert verify("backup") == ExitStatus.LAB_BROKE
    assert lab.request is None


def test_old_part_of_a_recent_backup_is_named(lab, capsys):
    Path("backup/client").mkdir()
    Path("backup/client/volumes").write_text("files")
    os.utime("backup/client/volumes", (0, LONG_AGO))
    # backup/prod-a/dump is new, so the backup as a whole is recent enough.
    assert verify("--max-age=26h", "backup") == ExitStatus.GOOD
    assert capsys.readouterr().out.count("Every file in backup/client is older than 26h") == 1
