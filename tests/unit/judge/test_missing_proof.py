"""Replay drills in which nothing failed, but which have not shown that the listed data is back."""

import gzip
from pathlib import Path

import pytest

from swarmdrill._internal.judge.database_results import summarize_databases
from swarmdrill._internal.judge.missing_proof import find_missing_proof, find_untested_data
from swarmdrill._internal.judge.proof import ProofRule, Ruling
from swarmdrill._internal.judge.recording import read_recordings


def read_checkpoints(name):
    (path,) = Path(__file__).parent.rglob(f"{name}.json.gz")
    (recording,) = read_recordings(gzip.decompress(path.read_bytes()))
    return recording.checkpoints


@pytest.mark.parametrize(
    ("name", "subject", "with_acceptance"),
    [
        ("data-never-destroyed", "volume app_rows", Ruling.ACCEPTED),
        ("recipes-over-damage", "volume app_pg", Ruling.ACCEPTED),
        ("volume-at-unused-path", "volume app_db", Ruling.ACCEPTED),
        ("checks-cannot-run", "volume app_locked", Ruling.ACCEPTED),
        ("servers-unproven", "edit the other wiki", Ruling.ACCEPTED),
        ("role-not-dumped", "volume app_pgdata", Ruling.REFUSED),  # its unlisted database lost a role
    ],
)
def test_missing_proof_refuses_the_pass(name, subject, with_acceptance):
    checkpoints = read_checkpoints(name)
    assert not checkpoints[-1].assess().failures
    missing = [*find_missing_proof(checkpoints), *find_untested_data(checkpoints[-1])]
    accepting = ProofRule(accepted=frozenset([subject.removeprefix("volume ")]))
    rules = (ProofRule(), accepting)
    rulings = [each.ruling for rule in rules for each in rule.apply(missing) if each.name == subject]
    assert rulings == [Ruling.REFUSED, with_acceptance]


def test_a_database_that_outlasted_the_disaster_is_marked():
    (database,) = summarize_databases(read_checkpoints("data-never-destroyed"))
    assert (database.rows_matched, database.was_spared) == (500, True)
