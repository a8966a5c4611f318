"""A lease ends by silence alone, and once."""

from swarmdrill.fleet.remote.lease import BEATS, WorkerLease


def test_it_expires_after_so_many_beats_in_a_row() -> None:
    expired: list[int] = []
    lease = WorkerLease(lambda: expired.append(beat), seconds=3600)
    for beat in range(1, 4 * BEATS):
        lease.count()
        if beat == BEATS:
            lease.renew()
    assert expired == [2 * BEATS + 1]
