"""Writes that `data-damaged` spared say nothing about the backup."""

import gzip

import pytest

from nightly.databases.cases import RECORDINGS
from swarmdrill._internal.judge.database_results import summarize_databases
from swarmdrill._internal.judge.recording import read_recordings


@pytest.mark.parametrize(("name", "is_measured"), [("merged-over-damage", False), ("recipes-over-damage", True)])
def test_only_a_replaced_database_has_a_recovery_point(name, is_measured):
    (recording,) = read_recordings(gzip.decompress((RECORDINGS / f"{name}.json.gz").read_bytes()))
    assert {each.recovery_point is not None for each in summarize_databases(recording.checkpoints)} == {is_measured}
