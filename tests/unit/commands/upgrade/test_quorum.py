"""A procedure's management outages are judged by when its managers were stopped."""

import pytest

from swarmdrill._internal.commands.upgrade.procedure.quorum import ManagementHistory, with_shutdowns_and_starts
from swarmdrill._internal.pipeline.monitoring.monitor import Sample


def history(outage, *stops, leaders=("manager1", "manager1")):
    """Return the history of managers with these stops. The second leader leads after the outage."""
    began, ended = outage
    samples = [Sample(at, "no leader" if began <= at < ended else "") for at in range(300)]
    by_manager = {f"manager{number}": periods for number, periods in enumerate(stops, 1)}
    return ManagementHistory(by_manager, samples, lambda at: leaders[at >= ended])


@pytest.mark.parametrize(
    ("managers", "expected"),
    [
        (history((15, 40), [], [(10, 20)], [(15, 30)]), [["manager2", "manager3"]]),
        (history((10, 25), [(10, 20)], [(20, 30)], []), []),  # one after the other
        (history((0, 0), [], [(10, 20)], [(15, 30)]), []),  # both had been demoted
        (history((10, 30), [(10, 20)], []), []),  # two managers cannot do better
    ],
)
def test_stopped_majority(managers, expected):
    assert [stop.managers for stop in managers.find_stopped_majorities()] == expected


@pytest.mark.parametrize(
    ("managers", "expected"),
    [
        (history((10, 18), [], [(10, 20)], []), []),
        (history((10, 25), [], [(10, 20)], []), [15]),  # the leader kept running
        (history((10, 50), [(10, 20)], [], []), []),
        (history((10, 80), [(10, 20)], [], []), [70]),
        (history((10, 30), [], [], [], leaders=("manager1", "manager2")), []),  # it was demoted
        (history((10, 90), [(10, 20)], [(50, 60)], []), []),  # two elections in a row
        (history((10, 120), [(10, 110)]), []),  # the only manager was down
        (history((10, 120), [(10, 20)]), [110]),
    ],
)
def test_outage_although_a_majority_ran(managers, expected):
    assert [*managers.find_unexplained_outages(0, 300, election_seconds=60)] == expected


@pytest.mark.parametrize(("delay", "expected"), [(1, [["manager1", "manager2"]]), (6, [])])
def test_restarts_overlap_from_the_signal_until_the_containers_are_loaded(delay, expected):
    def restart(at):
        log = (
            f'time="1970-01-01T00:00:{at}.000000001Z" level=info msg="Processing signal \'terminated\'"\n'
            f'time="1970-01-01T00:00:{at + 5}.000000001Z" level=info msg="Loading containers: done."\n'
        )
        return with_shutdowns_and_starts([(at + 2, at + 2.3)], log, since=0)

    stops = {"manager1": restart(10), "manager2": restart(10 + delay), "manager3": []}
    history = ManagementHistory(stops, [Sample(13, "no leader")], lambda _: "manager1")
    assert [stop.managers for stop in history.find_stopped_majorities()] == expected
