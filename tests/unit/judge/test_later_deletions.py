"""Replay drills from before there were controls, in which applications deleted restored data as they started.

Without its lock file, the shop created its table again. With a stale index, the blob store removed the newer blobs.
"""

import gzip
from dataclasses import replace
from pathlib import Path

import pytest

from swarmdrill._internal.judge.coverage import build_coverage_table, find_unproven_data, worst_rows
from swarmdrill._internal.judge.database_results import summarize_databases
from swarmdrill._internal.judge.recording import read_recordings


@pytest.fixture(scope="module")
def checkpoints():
    (recording,) = read_recordings(gzip.decompress(Path(__file__).with_name("later-deletions.json.gz").read_bytes()))
    return recording.checkpoints


def test_both_stores_are_not_proven(checkpoints):
    doubts = {each.subject: each.text for each in find_unproven_data(checkpoints)}
    assert "table orders has 0 of 2000 rows" in doubts["volume app_shop"]
    assert "100 of its files were deleted" in doubts["volume app_blobs"]


def test_deleted_rows_are_not_proven(checkpoints):
    (shop,) = (each for each in summarize_databases(checkpoints) if each.name.startswith("app_shop"))
    assert shop.rows_unproven == 2000
    assert "1 of 2001 rows match; 2000 not proven; writes" in shop.describe()


def test_a_trial_without_deletions_does_not_hide_the_count_of_files(checkpoints):
    (blobs,) = (each for each in build_coverage_table(checkpoints) if each.name == "app_blobs")
    (merged,) = worst_rows([replace(blobs, files_deleted_later=0), blobs])
    assert merged.describe() == "volume app_blobs (files deleted afterwards: 100)"


def test_a_purge_for_lack_of_another_volume_keeps_its_verdict():
    content = gzip.decompress(Path(__file__).with_name("purge-without-control.json.gz").read_bytes())
    failures = read_recordings(content)[0].checkpoints[-1].assess().failures
    assert "database app_db came back, but volume app_archive did not" in failures[0].text
