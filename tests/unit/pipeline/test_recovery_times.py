"""`RecoveryTimes` records when the data that a disaster destroyed is first seen again."""

import math
from dataclasses import replace

import pytest

from swarmdrill._internal.judge.data_model import DataBaseline, DataState, NodeCopy, QueryResult, Store
from swarmdrill._internal.judge.observation import Baseline, Observation
from swarmdrill._internal.pipeline.recovery_times import RecoveryTimes

# The volume `db` on the machine `node` is checked by one query, which printed "rows" before the backup.
QUERY = QueryResult(store="db", service="db", machine="node", status=0, digest="rows")
DATA = DataBaseline(
    stores=(Store(kind="volume", name="db", path="/db", policy="query"),),
    originals=(NodeCopy(store="db", machine="node"),),
    queries={"q": QUERY},
    survived={},
)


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
    """`outputs` has the query's output at seconds 10, 11 and so on: "rows" is the original, and None was not read.

    `survived` maps each volume to the machines on which the disaster left it intact.
    """
    times = RecoveryTimes(began=0)
    baseline = Baseline(Observation({}), data=replace(DATA, survived=survived))
    for now, output in enumerate(outputs, start=10):
        monkeypatch.setattr("time.time", lambda now=now: now)
        data = DataState(queries={"q": replace(QUERY, digest=output)}) if output else None
        times.record(baseline, Observation({}, data=data))
    assert times.data_restored_at == restored_at
