"""The metric `alarms` tells a measured loss from a broken lab, although the verdict of both is `unknown`."""

import re
from pathlib import Path

import pytest

from fakes.nightly_job import NightlyJob
from swarmdrill._internal.base.errors import ExitStatus, LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.machines.containers.provider import Containers


@pytest.fixture
def job(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> NightlyJob:
    job = NightlyJob(tmp_path, monkeypatch)
    job.files = 1600
    assert job.run() == ExitStatus.GOOD
    return job


def read_alarms() -> list[str]:
    return re.findall(r"(?m)^swarmdrill_verify_alarms\S* (.*)", Path("verify.prom").read_text(encoding="utf-8"))


def test_loss_counts_until_it_is_accepted(job: NightlyJob) -> None:
    assert read_alarms() == ["0.0"]
    job.files = 1000
    assert job.run() == ExitStatus.LAB_BROKE
    assert read_alarms() == ["1.0"]
    assert job.run("--accept-size=uploads") == ExitStatus.GOOD
    assert read_alarms() == ["0.0"]


def test_broken_lab_does_not_count(job: NightlyJob, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(_: Containers) -> None:
        raise LabBroken(message("Docker does not answer yet"))

    monkeypatch.setattr(Containers, "require", refuse)
    assert job.run() == ExitStatus.LAB_BROKE
    assert read_alarms() == ["0.0"]
