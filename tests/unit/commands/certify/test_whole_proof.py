"""The rule for exit code 0: all listed data is proven to be back, or accepted by name."""

from dataclasses import replace
from pathlib import Path

import pytest

from fakes.simulator.commands.database_drill import FAIL, PASS, Drill
from fakes.simulator.commands.project import simulated_project
from fakes.simulator.commands.traffic import FakeTraffic
from swarmdrill._internal.agent.protocol import CopyReport
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.certify.certificate import metrics, page, summary
from swarmdrill._internal.commands.certify.certificate.document import CERTIFICATE_ADAPTER, build_certificate
from swarmdrill._internal.commands.certify.certificate.proof import add_missing_proof
from swarmdrill._internal.execution import network
from swarmdrill._internal.judge.recording import read_recordings
from swarmdrill._internal.judge.results import Coverage, CoverageRow
from swarmdrill._internal.judge.verdict import judge
from swarmdrill._internal.reports.metrics_file import MetricsFile
from swarmdrill._internal.request.drill_file import Disaster, read_drill

GREEN = "#1a7f37"
# Stops the service, and leaves its volume alone.
SPARING = {"name": "stopped", "run": "docker service scale app_db=0"}
WITHOUT_DATA = {"backup": [{"run": "true"}], "restore": [{"run": "docker service scale app_db=1"}]}


@pytest.fixture
def drill(fake_time, tmp_path):
    with simulated_project(fake_time, tmp_path) as project:
        yield Drill(project)


def certify(*outcomes):
    """Return the certificate as it is read from its file, and its summary."""
    loaded = read_drill(Path("drill.yaml"))
    disasters = [each.disaster for each in outcomes]
    certificate = build_certificate(loaded, (), disasters, outcomes, {}, trial_count=1, repeat_command="")
    certificate = add_missing_proof(certificate, loaded.spec, outcomes)
    certificate = CERTIFICATE_ADAPTER.validate_json(CERTIFICATE_ADAPTER.dump_json(certificate))
    return certificate, summary.as_result(certificate).format()


def unproven_metric(certificate):
    file = MetricsFile(Path("metrics"), "swarmdrill_certificate")
    metrics.add(file, [certificate], {})
    file.write()
    lines = Path("metrics").read_text(encoding="utf-8").splitlines()
    return next(float(each.split()[-1]) for each in lines if each.startswith("swarmdrill_certificate_unproven"))


def test_proven_data_is_a_plain_pass(drill):
    assert drill.run(version=2) == [PASS]
    certificate, text = certify(drill.outcome)
    assert text.startswith("✓ a procedure: restores\n  Back  database app_db")
    assert GREEN in page.render_badge(certificate)
    assert unproven_metric(certificate) == 0


@pytest.mark.parametrize(
    ("settings", "verdict", "expected"),
    [
        ({"version": 1, "data": {"accept_unproven": ["db"]}}, PASS, "(accepted without proof: volume app_data)"),
        ({"version": 1}, "unknown", "(data not proven: volume app_data)"),
        ({"version": 2}, "unknown", "accept_unproven: [app_data]"),
        ({"version": 2, "data": {"accept_unproven": ["db"]}}, PASS, "(accepted without proof: volume app_data)"),
        ({"version": 2, "data": {"accept_unproven": ["data"]}, "strict": True}, PASS, "accepted without proof"),
    ],
)
def test_data_that_no_disaster_destroys_is_not_proven(drill, settings, verdict, expected):
    drill.run(disasters=[SPARING, "stack-removed"], **WITHOUT_DATA, **settings)
    certificate, text = certify(drill.outcome)
    assert certificate.verdict == verdict
    assert expected in text
    assert "Add volumes-lost" in text
    assert "Back" not in text
    assert GREEN not in page.render_badge(certificate)
    assert unproven_metric(certificate) == 1


def test_summary_names_an_excluded_store_but_not_an_exempt_one(drill):
    drill.run(version=2, disasters=[SPARING, "worker-lost"], **WITHOUT_DATA)
    excluded = CoverageRow("volume", "app_cache", Coverage.EXCLUDED)
    exempt = CoverageRow("volume", "app_run", Coverage.EXCLUDED, "It holds temporary files")
    _, text = certify(replace(drill.outcome, coverage=(excluded, exempt)))
    assert "not tested (excluded): volume app_cache" in text
    assert "app_run" not in text


def test_another_disaster_of_the_file_can_test_the_data(drill):
    drill.run(version=2, disasters=[SPARING, "worker-lost"], **WITHOUT_DATA)
    certificate, text = certify(drill.outcome)
    assert (certificate.verdict, certificate.missing_proof) == (PASS, [])
    assert "not tested: volume app_data" in text
    assert "Back" not in text

    other = replace(drill.outcome, disaster=Disaster.WORKER_LOST)
    assert certify(drill.outcome, other)[0].verdict == "unknown"
    assert certify(drill.outcome, replace(other, untested=()))[0].verdict == PASS


@pytest.mark.parametrize(("accepted", "verdict"), [([], "unknown"), (["db"], PASS)])
def test_a_copy_of_a_running_database_needs_an_acceptance(drill, accepted, verdict):
    drill.database.copy_report = CopyReport(copied_by="cp", written=True)
    assert drill.run(version=2, data={"accept_unproven": accepted}) == [verdict, "data-not-proven"]
    certificate, text = certify(drill.outcome)
    assert certificate.verdict == verdict
    assert text.count("cp copied the files") == 1


@pytest.mark.parametrize(
    ("first_run", "result"),
    [
        (CopyReport(copied_by="restic", written=True), ["unknown", "data-not-proven"]),
        (CopyReport(skipped="no fanotify"), ["unknown", "data-not-proven"]),
        (CopyReport(written=True), [PASS]),
    ],
)
def test_an_incremental_backup_consists_of_all_its_runs(drill, first_run, result):
    drill.database.copy_report = first_run
    drill.project.when("backup 2", lambda: setattr(drill.database, "copy_report", CopyReport(written=True)))
    assert drill.run(version=2) == result


def test_lost_data_cannot_be_accepted(drill):
    drill.spoil_backup(lambda content: content["tables"]["table orders"].pop())
    assert drill.run(version=2, data={"accept_unproven": ["db"]}) == [FAIL, "database-differs"]
    certificate, text = certify(drill.outcome)
    assert certificate.verdict == FAIL
    assert "accept" not in text


def test_a_failure_outranks_missing_proof(drill):
    drill.database.copy_report = CopyReport(copied_by="cp", written=True)
    drill.project.when(
        "check the restored swarm", lambda: drill.project.docker("service update --label-add a=b app_db")
    )
    assert drill.run(version=2)[0] == FAIL
    assert "accept_unproven" not in certify(drill.outcome)[1]


@pytest.mark.parametrize(
    ("status", "accepted", "verdict"), [(0, [], PASS), (1, [], "unknown"), (1, ["db"], "unknown"), (1, ["edit"], PASS)]
)
def test_traffic_must_work_again(drill, status, accepted, verdict):
    traffic = FakeTraffic(drill.project)
    drill.project.when("check the restored swarm", lambda: setattr(traffic, "status", status))
    drill.run(version=2, data={"traffic": [{"name": "edit", "run": "edit"}], "accept_unproven": accepted})
    certificate, text = certify(drill.outcome)
    assert certificate.verdict == verdict
    assert unproven_metric(certificate) == status
    assert "Back  database app_db" in text


def test_firewall_that_did_not_stay_in_place_is_a_doubt_in_the_recording(drill, monkeypatch):
    def read_blocked(_):
        raise LabBroken(message("the firewall has stopped"))

    monkeypatch.setattr(network, "read_blocked", read_blocked)
    assert drill.run(version=2) == ["unknown"]
    (recording,) = read_recordings(f"[{drill.outcome.recording}]".encode())
    assert judge(recording).doubts == drill.outcome.unknown_causes == ("the firewall has stopped",)
