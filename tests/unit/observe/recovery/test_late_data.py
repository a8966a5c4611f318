"""The wait ends 10 s after a database has stopped changing, and no sooner than its data can arrive."""

import gzip
import math
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from nightly.databases.cases import RECORDINGS
from swarmdrill._internal.base.messages import NO_MESSAGE
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.judge.database_model import TableDifference
from swarmdrill._internal.judge.recording import read_recordings
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.observe.processes import RoleProcess
from swarmdrill._internal.observe.recovery import wait


@pytest.fixture(scope="module")
def restored():
    """The last checkpoint of a good restore of one PostgreSQL."""
    (recording,) = read_recordings(gzip.decompress((RECORDINGS / "own-sequence.json.gz").read_bytes()))
    return recording.checkpoints[-1]


@pytest.fixture
def run_wait(restored, fake_time, monkeypatch):
    """Return the wait's seconds and whether it passed. `missing_at` gives the missing rows at each second."""
    monkeypatch.setattr(wait, "time", SimpleNamespace(monotonic=lambda: fake_time.now))
    began = fake_time.now
    ((key, intact),) = restored.observation.data.databases.items()

    def lacking(count):
        tables = (TableDifference("table orders", 500, missing=count),) if count else ()
        return replace(intact, contents=replace(intact.contents, tables=tables))

    def run(missing_at, *, works_until=0, starts_until=0, missing_in_peer=None, **fields):
        baseline, peers = restored.baseline, {}
        if missing_in_peer is not None:
            peers = {"peer": lacking(missing_in_peer)}
            peer = replace(baseline.data.databases[key], name="peer", stores=())
            baseline = replace(
                baseline, data=replace(baseline.data, databases={**baseline.data.databases, "peer": peer})
            )

        def observe_basics():
            discovery = "a task is starting" if fake_time.now - began < starts_until else ""
            return replace(restored.observation, data=None, discovery=discovery)

        def add_details(basics):
            state = replace(lacking(missing_at(fake_time.now - began)), **fields)
            return replace(basics, data=replace(restored.observation.data, databases={key: state, **peers}))

        job = RoleProcess("sleep", "bash", "restore.service", "manager1", seconds=2)
        observer = Mock(
            cluster=Cluster([SimpleNamespace(name="manager1")], Clock(), None, brings_workload=True),
            observe_basics=observe_basics,
            add_details=add_details,
            find_unfinished_work=lambda _: [job] if fake_time.now - began < works_until else [],
        )
        checkpoint = wait.wait_for_recovery(NO_MESSAGE, observer, baseline)
        return fake_time.now - began, not checkpoint.assess().problems

    return run


def arriving_at(second):
    return lambda now: 100 if now < second else 0


@pytest.mark.parametrize(
    ("missing_at", "options", "seconds"),
    [
        pytest.param(arriving_at(math.inf), {}, 10, id="nothing changes"),
        pytest.param(lambda now: 100 + int(now), {}, 10, id="the application keeps deleting"),
        pytest.param(arriving_at(math.inf), {"unchanged_seconds": 4}, 6, id="the restore's last reading had the loss"),
        pytest.param(
            arriving_at(math.inf), {"is_replica": True, "missing_in_peer": 100}, 10, id="its primary lacks it"
        ),
        pytest.param(arriving_at(math.inf), {"is_replica": True, "missing_in_peer": 0}, 90, id="replication is broken"),
    ],
)
def test_lasting_loss_ends_the_wait(run_wait, missing_at, options, seconds):
    assert run_wait(missing_at, **options) == (pytest.approx(seconds + 0.5, abs=0.5), False)


@pytest.mark.parametrize(
    ("missing_at", "options"),
    [
        pytest.param(lambda now: max(100 - 10 * int(now / 6), 0), {}, id="rows arrive in batches"),
        pytest.param(arriving_at(60), {"works_until": 60, "unchanged_seconds": 20}, id="background job"),
        pytest.param(arriving_at(65), {"is_replica": True, "missing_in_peer": 0}, id="replica"),
        pytest.param(arriving_at(65), {"is_replica": True}, id="replica of an unlisted primary"),
        pytest.param(arriving_at(28), {"missing_in_peer": 0}, id="writable replica"),
        pytest.param(arriving_at(35), {"starts_until": 35}, id="the swarm is still starting"),
    ],
)
def test_late_data_passes(run_wait, missing_at, options):
    seconds, has_passed = run_wait(missing_at, **options)
    assert has_passed
    assert seconds >= 28
