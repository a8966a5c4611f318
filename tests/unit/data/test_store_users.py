"""Only a service that used a store explains a difference, and only by its own writes while it ran."""

from dataclasses import replace

import pytest

from swarmdrill._internal.agent.gate_protocol import ServiceUsage
from swarmdrill._internal.data.handover.users import find_users, merge_usage
from swarmdrill._internal.data.own_writes import count_own_writes
from swarmdrill._internal.data.restore_record import DataReading, RestoreRecord
from swarmdrill._internal.data.restore_timeline import Period, Timeline

SERVER = ServiceUsage({"task", "vip"}, has_listened=True, ports={5432, 15432}, socket_mounts={"/srv/run"})
CLIENT = ServiceUsage(peers={("vip", 5432)})


@pytest.mark.parametrize(
    ("web", "is_user"),
    [
        (CLIENT, True),
        (ServiceUsage(peers={("node", 15432)}), True),
        (ServiceUsage(mounts={"/srv"}), True),
        (ServiceUsage(is_incomplete=True), True),
        (ServiceUsage(peers={("other", 5432), ("task", 80)}), False),
        (ServiceUsage(mounts={"/", "/srv/www"}), False),
    ],
)
def test_a_user_connects_from_any_machine_or_cannot_be_ruled_out(web, is_user):
    usage = merge_usage([{"web": web}, {"db": SERVER, "web": ServiceUsage(), "other": ServiceUsage({"other"})}])
    assert find_users(usage, ["db"]) == {"db": {"web"} if is_user else set()}


def test_a_server_is_its_own_user_if_it_runs_an_application():
    assert find_users({"db": replace(SERVER, has_application=True)}, ["db"]) == {"db": {"db"}}


def test_a_server_that_was_not_seen_has_unknown_users():
    assert find_users({"db": ServiceUsage(), "web": CLIENT}, ["db", "cache"]) == {}


def test_a_replica_has_the_users_of_its_primary():
    apart = replace(SERVER, addresses={"apart"})
    servers = {"db": SERVER, "apart": apart, "replica": replace(SERVER, addresses={"copy"}, peers=CLIENT.peers)}
    assert find_users(servers | {"web": CLIENT}, servers) == {"db": {"web"}, "replica": {"web"}, "apart": set()}


@pytest.mark.parametrize(
    ("running", "had_traffic", "writes_later", "counted", "expected"),
    [
        ({"web", "exporter"}, False, 0, 0, 210),
        ({"web", "exporter"}, True, 0, 0, 0),
        ({"web", "exporter"}, True, 20, 0, 50),
        ({"exporter"}, False, 100, 0, 10),
        ({"web"}, False, 100, 80, 90),
    ],
    ids=["all run", "traffic has ended", "own rate beside traffic", "writer is stopped", "server counted them"],
)
def test_a_rate_counts_for_the_users_that_made_it(running, had_traffic, writes_later, counted, expected):
    users = frozenset({"web", "exporter"})
    periods = [Period(100, frozenset(each)) for each in (users, running, {"proxy"}, users)]
    timeline = replace(Timeline.of(periods, [0, 2, 3], users, "erased"), had_traffic=had_traffic)
    writes = {None: 30, 2: writes_later}
    options = {"backup_seconds": 30, "seconds_before_restore": 50, "counted_by_server": counted}
    assert count_own_writes(timeline, [1], writes, **options) == expected


def test_data_that_the_disaster_left_has_the_writes_of_the_traffic():
    timeline = Timeline(impact="damaged", had_traffic=True)
    assert count_own_writes(timeline, [0], {None: 30}, backup_seconds=30, seconds_before_restore=50) == 110


@pytest.mark.parametrize(("impact", "users"), [("erased", set()), ("damaged", {"web"})])
def test_a_user_from_before_the_disaster_never_had_data_that_was_erased(impact, users):
    place, running = ("db", "node"), Period(1, frozenset({"web"}))
    record = RestoreRecord([DataReading(running), DataReading(Period(9), snapshots={place: "rows"})], running)
    assert record.snapshots_of(place, {"web"}, impact)[1].users_in([0]) == users
