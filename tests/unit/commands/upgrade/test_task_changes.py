"""The comparison of each service's tasks before and after an upgrade."""

import pytest

from fakes.task_files import IPV6_LOOPBACK, task_files
from swarmdrill._internal.commands.upgrade.report.task_changes import describe_task_changes, summarize_task_comparison
from swarmdrill._internal.commands.upgrade.task_changes import compare_tasks, parse_task

LINK_LOCAL = "fe800000000000000042acfffe120003 0b 40 20 80     eth0\n"
UNIQUE_LOCAL = "fd000000000000000000000000000002 0b 40 00 82     eth0\n"


def compare(before, after):
    """Each side has the keyword arguments of `task_files` for the tasks of each service."""
    sides = (
        {name: [parse_task(task_files(**each)) for each in tasks] for name, tasks in side.items()}
        for side in (before, after)
    )
    return compare_tasks(*sides)


def describe(before, after):
    return list(describe_task_changes(compare(before, after)))


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        ({}, {"soft": 1024}, "open files: 1048576 → 1024"),
        ({"soft": 1024}, {"soft": 1024, "hard": 524288}, "open files (hard limit): 1048576 → 524288"),
        ({}, {"capabilities": "00000000a80405fb"}, "capabilities: CAP_NET_RAW removed"),
        ({}, {"capabilities": "00000200a80425fb"}, "capabilities: CAP_41 added"),
        ({}, {"ipv6": IPV6_LOOPBACK}, "addresses of localhost: IPv4 → IPv4 and IPv6"),
        ({}, {"ipv6": UNIQUE_LOCAL}, "addresses on networks: IPv4 → IPv4 and IPv6"),
        ({"mounts": {r"/a\040b": "rw"}}, {"mounts": {r"/a\040b": "ro"}}, "mount flags of /a b: rw → ro"),
        ({"mounts": {"/a": "ro"}}, {"mounts": {"/a": "ro,nosuid"}}, "mount flags of /a: nosuid added"),
    ],
)
def test_difference_is_named(before, after, expected):
    assert describe({"web": [before]}, {"web": [after]}) == [f"Changed for web: {expected}"]


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ([{}], [{"address": "10.0.1.9", "signals": 30990, "ipv6": LINK_LOCAL}]),
        ([{"mounts": {"/host/run/netns/1a": "rw"}}], [{"mounts": {"/host/run/netns/2b": "ro"}}]),
        ([{"soft": 1024}, {"soft": 4096}], [{"soft": 4096}, {"soft": 1024}]),
    ],
)
def test_what_varies_between_tasks_of_one_engine_is_no_difference(before, after):
    assert describe({"web": before}, {"web": after}) == []


def test_difference_is_printed_once_with_the_services_that_share_it():
    after = {"soft": 1024, "ipv6": IPV6_LOOPBACK}
    before = {"db": [{}], "proxy": [{}], "web": [{}, {}]}
    assert describe(before, {"db": [after], "proxy": [{"ipv6": IPV6_LOOPBACK}], "web": [after, after]}) == [
        "Changed for all services: addresses of localhost: IPv4 → IPv4 and IPv6",
        "Changed for db, web: open files: 1048576 → 1024",
    ]


def test_mounts_that_changed_alike_share_a_line():
    before, after = ({"mounts": {f"/host/{name}": flags for name in "abcdef"}} for flags in ("rw", "ro"))
    assert describe({"agent": [before]}, {"agent": [after]}) == [
        "Changed for agent: mount flags of /host/a, /host/b, /host/c and 3 more: rw → ro"
    ]


def test_service_without_a_task_on_one_side_is_not_compared():
    comparison = compare({"a": [{}], "b": [{}], "down": [{}]}, {"a": [{"soft": 1024}], "b": [{"soft": 1024}]})
    assert [*describe_task_changes(comparison)] == ["Changed for all compared services: open files: 1048576 → 1024"]
    assert [*summarize_task_comparison(comparison)][-1].endswith("after the upgrade: down")


@pytest.mark.parametrize(("ceiling", "shown"), [(20000, "the host's maximum"), (524288, "20000")])
def test_limit_of_the_labs_host_is_not_shown_as_a_number(ceiling, shown):
    node = {"node-limits": task_files(hard=ceiling)["limits"]}
    before, after = ({"app_web": [parse_task(task_files(soft=soft, hard=20000) | node)]} for soft in (20000, 1024))
    (change,) = describe_task_changes(compare_tasks(before, after))
    assert change.endswith(f"open files: {shown} → 1024")
