"""Evaluate the Prometheus rules of docs/verify.md with promtool, on the metrics that `verify` writes."""

import re
import shutil
import subprocess
from collections.abc import Mapping
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest
import yaml
from prometheus_client.parser import text_string_to_metric_families

from fakes import ROOT
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.verify import metrics
from swarmdrill._internal.commands.verify.drill.report import DrillVerification
from swarmdrill._internal.commands.verify.report import BackupVerdict
from swarmdrill._internal.judge.proof import MissingProof, Ruling

pytestmark = pytest.mark.skipif(not shutil.which("promtool"), reason="needs promtool, which comes with Prometheus")

STEP_MINUTES = 5
HOUR, DAY = 60, 24 * 60  # in minutes
UNPROVEN = MissingProof("database shop_db", message("It has rows, but so can a new installation"))
ACCEPTED = MissingProof(UNPROVEN.name, UNPROVEN.why, ruling=Ruling.ACCEPTED)
SHRUNK = message("{name} has shrunk", name=UNPROVEN.name)
STOPPED = message("{name} has stopped changing", name=UNPROVEN.name)


class Prometheus:
    """The series that Prometheus has scraped. Its clock starts at the epoch, and counts minutes."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self._series: dict[str, dict[int, float]] = {}
        guide = (ROOT / "docs/verify.md").read_text(encoding="utf-8")
        (rules,) = re.findall(r"(?ms)^groups:.*?(?=^```)", guide)
        (directory / "rules.yml").write_text(rules, encoding="utf-8")

    def add_night(self, start: int, end: int, file: str = "restore.prom", **fields: Any) -> None:
        """Scrape the metrics of a run from `start` until `end`. `fields` are those of its result."""
        result = DrillVerification(issued=datetime.fromtimestamp(start * 60, UTC), backup="copy", **fields)
        metrics.write_for_drill(result, self._directory / file)
        self._scrape(file, start, end)

    def add_unfinished_run(self, start: int, end: int) -> None:
        metrics.write_unknown(datetime.fromtimestamp(start * 60, UTC), self._directory / "restore.prom", offline=False)
        self._scrape("restore.prom", start, end)

    def _scrape(self, file: str, start: int, end: int) -> None:
        for family in text_string_to_metric_families((self._directory / file).read_text(encoding="utf-8")):
            for sample in family.samples:
                values = self._series.setdefault(sample.name + _format_labels(sample.labels), {})
                values.update(dict.fromkeys(range(start, end, STEP_MINUTES), sample.value))

    def check_alerts(self, expected: Mapping[int, Mapping[str, str]]) -> None:
        """Assert which alerts fire at each minute. An alert maps to its label `file`."""
        series = []
        for name, values in self._series.items():
            words = [str(values.get(minute, "stale")) for minute in range(0, max(values) + 10, STEP_MINUTES)]
            series.append({"series": name, "values": " ".join(words)})
        checks = []
        for minute, alerts in expected.items():
            samples = []
            for alert, file in alerts.items():
                labels = {"alertname": alert, "file": file} if file else {"alertname": alert}
                samples.append({"labels": _format_labels(labels), "value": 1})
            query = 'count by (alertname, file) (ALERTS{alertstate="firing"})'
            checks.append({"expr": query, "eval_time": f"{minute}m", "exp_samples": samples})
        interval = f"{STEP_MINUTES}m"
        case = {"interval": interval, "input_series": series, "promql_expr_test": checks}
        test = {"rule_files": ["rules.yml"], "evaluation_interval": interval, "tests": [case]}
        (self._directory / "test.yml").write_text(yaml.safe_dump(test), encoding="utf-8")
        command = ["promtool", "test", "rules", "test.yml"]
        done = subprocess.run(command, cwd=self._directory, capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr


def _format_labels(labels: Mapping[str, str]) -> str:
    return "{" + ",".join(f'{name}="{value}"' for name, value in labels.items()) + "}"


@pytest.fixture
def prometheus(tmp_path: Path) -> Prometheus:
    return Prometheus(tmp_path)


@pytest.mark.parametrize("alarm", [SHRUNK, STOPPED], ids=["loss", "standstill"])
def test_measured_loss_fires_at_once_until_it_is_accepted(prometheus: Prometheus, alarm: str) -> None:
    prometheus.add_unfinished_run(0, 10)
    prometheus.add_night(10, 6 * HOUR, alarms=[alarm], missing_proof=[UNPROVEN])
    prometheus.add_night(6 * HOUR, DAY, verdict=BackupVerdict.GOOD)
    firing = {"BackupDataShrankOrStopped": "restore.prom"}
    prometheus.check_alerts({5: {}, 10: firing, 5 * HOUR: firing, 6 * HOUR: {}})


@pytest.mark.parametrize("missing_proof", [[], [UNPROVEN]], ids=["broken lab", "not measured"])
def test_run_without_a_verdict_fires_only_after_three_hours(
    prometheus: Prometheus, missing_proof: list[MissingProof]
) -> None:
    prometheus.add_night(0, DAY, unknown_causes=["the lab broke"], missing_proof=missing_proof)
    prometheus.check_alerts({2 * HOUR: {}, 3 * HOUR: {"RestoreTestHasNoVerdict": "restore.prom"}})


def test_loss_in_another_test_does_not_hide_a_killed_run(prometheus: Prometheus) -> None:
    prometheus.add_unfinished_run(0, DAY)
    prometheus.add_night(0, DAY, "blog.prom", alarms=[SHRUNK])
    firing = {"RestoreTestHasNoVerdict": "restore.prom", "BackupDataShrankOrStopped": "blog.prom"}
    prometheus.check_alerts({4 * HOUR: firing})


def test_failure_and_accepted_data_fire_at_once(prometheus: Prometheus) -> None:
    prometheus.add_night(0, DAY, verdict=BackupVerdict.FAILED)
    prometheus.add_night(0, DAY, "blog.prom", verdict=BackupVerdict.GOOD, missing_proof=[ACCEPTED])
    prometheus.check_alerts({0: {"BackupDoesNotRestore": "restore.prom", "DataAcceptedWithoutProof": "blog.prom"}})


@pytest.mark.parametrize("scraped_until", [HOUR, 4 * DAY], ids=["its host is gone", "its file is old"])
@pytest.mark.parametrize("other_nights", [0, 4], ids=["alone", "beside another test"])
def test_each_test_that_stops_fires(prometheus: Prometheus, scraped_until: int, other_nights: int) -> None:
    prometheus.add_night(0, scraped_until, verdict=BackupVerdict.GOOD)
    for night in range(other_nights):
        prometheus.add_night(night * DAY, (night + 1) * DAY, "state.prom", verdict=BackupVerdict.GOOD)
    firing = {"RestoreTestStopped": "restore.prom"}
    prometheus.check_alerts({25 * HOUR: {}, 27 * HOUR: firing, 3 * DAY: firing})


def test_test_that_never_reported_fires(prometheus: Prometheus) -> None:
    prometheus.check_alerts({HOUR: {"RestoreTestStopped": ""}})
