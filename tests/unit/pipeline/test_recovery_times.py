"""`RecoveryTimes` records when the data that a disaster destroyed is first seen again."""

import math
from dataclasses import replace

import pytest

from swarmdrill._internal.judge.data_model import DataBaseline, DataState, NodeCopy, QueryResult, Store
from swarmdrill._internal.judge.observation import Baseline, Observation
from swarmdrill._internal.pipeline.recovery_times import RecoveryTimes

# The volume `db` on the machine `node` is checked by one query, which printed "rows" before the backup.
# The arguments are: store, service, machine, exit status and the digest of the output.
QUERY = QueryResult("db", "db", "node", 0, "rows")
DATA = DataBaseline((Store("volume", "db", "/db", "query"),), (NodeCopy("db", "node"),), {"q": QUERY}, survived={})


@pytest.mark.parametrize(
    ("survived", "outputs", "restored_at"),
    [
        pytest.param({}, [None, "rows", "rows"], 10, id="back when the last step ends"),
        pytest.param({}, [None, "empty", None, "rows", "rows"], 13, id="loaded in the background"),
        pytest.param({}, [None, "empty", None], math.inf, id="never back"),
        pytest.param({"db": ("node",)}, [None, "rows"], 0, id="not destroyed"),
    ],
)
def test_data_restore_time_is_the_first_observation_of_the_restored_data(monkeypatch, survived, outputs, restored_at):
    """`outputs` has the query's output at seconds 10, 11 and so on: "rows" is the original, and None was not read."""
    times, baseline = RecoveryTimes(0), Baseline(Observation({}), data=replace(DATA, survived=survived))
    for now, output in enumerate(outputs, 10):
        monkeypatch.setattr("time.time", lambda now=now: now)
        data = output and DataState(queries={"q": replace(QUERY, digest=output)})
        times.record(baseline, Observation({}, data=data))
    assert times.data_restored_at == restored_at
