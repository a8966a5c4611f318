"""Checking from every machine that a service's tasks resolve in DNS and answer requests. The fake swarm is healthy,
partitioned, or has machines on which the probe cannot run.

`wait_dns_exact` waits until DNS returns exactly the tasks' addresses, and `wait_reachable` until the tasks answer.
Their result has `passing_since`, the time at which each machine began to pass.

In the fake swarm, `can_resolve(a, b)` says whether machine a resolves b's task, and `can_reach(a, b)` whether that task
answers it. `task_results[machine]` overrides the result of every command in that machine's task.
"""

import pytest

from fakes.discovery.swarm import DiscoverySwarm, install_shared_clock, same_role
from swarmdrill._internal.base.errors import ConditionNotMet, HarnessError, LabBroken
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.lab.workload import probes
from swarmdrill._internal.lab.workload.network import PublishedService
from swarmdrill._internal.lab.workload.probes import ProbeService

CONNECTION_ERROR = "Cannot connect to the Docker daemon at unix:///var/run/docker.sock"


def failed_command(exit_status: int, stderr: str) -> CommandResult:
    return CommandResult(exit_status=exit_status, stdout="", stderr=stderr, duration=0.0)


@pytest.fixture
def swarm(monkeypatch: pytest.MonkeyPatch) -> DiscoverySwarm:
    install_shared_clock(monkeypatch)
    return DiscoverySwarm("manager1", "manager2", "worker1")


@pytest.fixture
def web() -> ProbeService:
    """A new probe service, so that no task address is cached from another test."""
    return ProbeService("web", "mesh")


def test_healthy_service_passes_at_the_first_poll(swarm: DiscoverySwarm, web: ProbeService) -> None:
    for wait in (web.wait_running, web.wait_dns_exact, web.wait_reachable):
        success = wait(swarm.cluster)
        assert set(success.passing_since) == set(swarm.addresses)
        assert success.initial_problems == ""


def test_partition_reports_the_machines_that_cannot_see_each_other(swarm: DiscoverySwarm, web: ProbeService) -> None:
    swarm.can_resolve = same_role  # separates the managers from the worker
    with pytest.raises(ConditionNotMet) as raised:
        web.wait_dns_exact(swarm.cluster)
    assert str(raised.value).endswith(
        "manager1 and manager2 cannot see worker1; worker1 cannot see manager1 and manager2"
    )
    # The error states the timeout in seconds.
    assert "(180" in str(raised.value)


def test_healed_partition_records_first_problems_and_recovery_times(
    swarm: DiscoverySwarm, web: ProbeService, monkeypatch: pytest.MonkeyPatch
) -> None:
    clock = install_shared_clock(monkeypatch)
    start_time = clock.now
    heal_seconds = {"manager1": 10, "manager2": 0, "worker1": 20}
    swarm.can_resolve = lambda asker, other: asker == other or clock.now - start_time >= heal_seconds[asker]
    success = web.wait_dns_exact(swarm.cluster)
    assert (
        success.initial_problems == "manager1 cannot see manager2 and worker1; worker1 cannot see manager1 and manager2"
    )
    seconds_until_passing = {name: round(passed_at - start_time) for name, passed_at in success.passing_since.items()}
    assert seconds_until_passing == heal_seconds


def test_stale_dns_address_is_reported(swarm: DiscoverySwarm, web: ProbeService) -> None:
    # The three tasks have the addresses .11 to .13, so .9 is stale.
    getent_output = "".join(f"10.0.1.{octet} STREAM\n" for octet in (9, 11, 12, 13))
    swarm.task_results["worker1"] = CommandResult(exit_status=0, stdout=getent_output, stderr="", duration=0.0)
    with pytest.raises(ConditionNotMet, match=r"DNS on worker1 returns 10\.0\.1\.9, where no task is running"):
        web.wait_dns_exact(swarm.cluster)
    # `wait_dns_complete` tolerates stale addresses.
    assert web.wait_dns_complete(swarm.cluster, seconds=30).initial_problems == ""


def test_resolvable_tasks_can_still_be_unreachable(swarm: DiscoverySwarm, web: ProbeService) -> None:
    swarm.can_reach = same_role  # separates the managers from the worker
    web.wait_dns_exact(swarm.cluster)
    with pytest.raises(ConditionNotMet, match="every node can reach each task of web"):
        web.wait_reachable(swarm.cluster)


def test_machine_whose_engine_runs_no_task_is_reported(swarm: DiscoverySwarm, web: ProbeService) -> None:
    swarm.engines["worker1"].set_reply("ps", "c-other other task-other\n")  # only a container of the service `other`
    with pytest.raises(ConditionNotMet, match="last seen: no task of web runs on worker1"):
        web.wait_running(swarm.cluster)


@pytest.mark.parametrize("names", [["worker1"], ["worker1", "manager1"]], ids=["one engine", "two engines"])
def test_silent_engine_is_a_broken_lab(swarm: DiscoverySwarm, web: ProbeService, names: list[str]) -> None:
    for name in names:
        swarm.engines[name].fail_with(CONNECTION_ERROR)
    with pytest.raises(LabBroken, match="some nodes could not be probed"):
        web.wait_dns_exact(swarm.cluster)


def test_briefly_silent_engine_is_retried(swarm: DiscoverySwarm, web: ProbeService) -> None:
    swarm.engines["worker1"].fail_with(CONNECTION_ERROR, times=3)
    assert set(web.wait_dns_exact(swarm.cluster).passing_since) == set(swarm.addresses)


def test_image_without_the_probe_program_is_a_harness_error(swarm: DiscoverySwarm, web: ProbeService) -> None:
    stderr = "nsenter: failed to execute getent: No such file or directory"
    swarm.task_results["manager1"] = failed_command(127, stderr)
    with pytest.raises(HarnessError, match="cannot probe from the task on manager1: nsenter"):
        web.wait_dns_exact(swarm.cluster)


@pytest.mark.parametrize(
    ("status", "stderr"),
    [(1, "nsenter: reassociate to namespace 'ns/mnt' failed: Operation not permitted"), (137, "Killed")],
    ids=["not permitted", "killed"],
)
def test_task_that_cannot_be_entered_is_a_broken_lab(
    swarm: DiscoverySwarm, web: ProbeService, status: int, stderr: str
) -> None:
    swarm.task_results["manager1"] = failed_command(status, stderr)
    with pytest.raises(LabBroken, match="some nodes could not be probed") as raised:
        web.wait_dns_exact(swarm.cluster)
    assert f"the probe in the task on manager1 did not run (exit status {status}): {stderr}" in str(raised.value)


def test_shell_that_cannot_fork_is_a_broken_lab(swarm: DiscoverySwarm, web: ProbeService) -> None:
    """dash exits with 2, as getent does for an unknown name."""
    swarm.task_results["manager1"] = failed_command(2, "sh: 0: Cannot fork")
    with pytest.raises(LabBroken, match="Cannot fork"):
        web.wait_reachable(swarm.cluster)


@pytest.mark.parametrize("has_ipvs", [True, False])
def test_vip_and_ingress_are_probed_where_there_is_ipvs(
    swarm: DiscoverySwarm, monkeypatch: pytest.MonkeyPatch, has_ipvs: bool
) -> None:
    """A service's virtual IP (VIP) and its ingress port both need the kernel's load balancer, IPVS."""
    probed: list[PublishedService] = []
    monkeypatch.setattr(probes, "supports_vips", lambda _: has_ipvs)
    monkeypatch.setattr(PublishedService, "wait_reachable", lambda self, _: probed.append(self))
    web = ProbeService.create(swarm.cluster, "web", "mesh")
    web.wait_reachable(swarm.cluster)
    assert probed == ([PublishedService("web", "mesh", 8080)] if has_ipvs else [])
    service_create = swarm.engines["manager1"].shell_commands[1]  # the second command in its shell
    assert ("--publish 8080:80" in service_create) is has_ipvs
    assert "--mode global --network mesh" in service_create
