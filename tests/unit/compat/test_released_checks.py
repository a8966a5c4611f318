"""The checks and waits of earlier releases still work under their old names, on a simulated swarm.

The fixture `course` is the old form of a drill's shared state. The old names mean:

    course.cast    the machines and their roles
    course.order   the request; `order.drill` is the loaded drill file
    course.pulse   the monitor, which probes the services
    course.found   the findings
    said(...)      a translatable text, now `message(...)`
    doubts(...)    the causes of an unknown verdict
    users_state    reads the swarm's objects, such as its services and secrets
    members        lists the swarm's nodes
    WayBack        the waits for the phases of a recovery; each method returns whether its phase was reached
"""

import json
import time
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.base.waiting import Done, NotYet
from swarmdrill.certify.doubts import doubts
from swarmdrill.certify.judging.objects import lost_nodes, secret_digests, users_state
from swarmdrill.certify.judging.way_back import WayBack, active, led_first
from swarmdrill.certify.upgrades.before.facts import of_backups
from swarmdrill.certify.watch import serving
from swarmdrill.cli.procedures.certify import Outcomes
from swarmdrill.drill.outcome import PROPERTY, Costs
from swarmdrill.drill.request.drill_file import Probe, ReadDrill
from swarmdrill.drill.stage.cast import members, wait_for_leader
from swarmdrill.judge.attribution import LabHealth
from swarmdrill.judge.reasons import Cause, Reason
from swarmdrill.workload import services


@pytest.fixture
def cluster(course):
    """The simulated swarm, which has three managers."""
    return course.cast.cluster


@pytest.fixture
def phase_waits(course, cluster):
    """A `WayBack` for a recovery that begins now.

    It records the duration of each phase that it reaches in `spans`, and why any other was missed in `problems`.
    """
    return WayBack(cluster, course.pulse, time.time())


def test_way_back_records_each_phase_that_it_reaches(phase_waits, cluster):
    # `phase_waits` is a `WayBack`: each of its waits returns whether that phase of the recovery was reached.
    assert phase_waits.managers() == cluster.managers
    # Each key is the name under which that method records its phase. The waits run in this order.
    is_reached_by_phase = {
        "leader": phase_waits.led(),
        "nodes ready": phase_waits.complete(problems=lambda _: []),
        "users served": phase_waits.served(expected={}, lost=False),  # the probes pass
        "services run": phase_waits.run(),
        "discovery whole": phase_waits.found(service=None),  # the tasks of a new probe service find each other
    }
    assert all(is_reached_by_phase.values()), is_reached_by_phase
    recorded_phases = [span.what for span in phase_waits.spans]
    assert recorded_phases == list(is_reached_by_phase)
    assert phase_waits.problems == {}


def test_way_back_records_why_a_phase_was_not_reached(phase_waits, cluster):
    # "nodes ready" is missed, because the `problems` callback keeps reporting one.
    assert not phase_waits.complete(problems=lambda _: [said("no leader")])
    # "users served" is missed, because the probe "page" never passes. `lost` (a service is gone) shortens the wait.
    assert not phase_waits.served(expected={"page": 1}, lost=True)
    # "leader" is missed, because no manager runs.
    cluster.stop_docker(cluster.managers)
    assert not phase_waits.led()
    assert phase_waits.spans == []
    assert list(phase_waits.problems) == ["nodes ready", "users served", "leader"]


def test_machine_list_helpers_omit_a_down_node_and_put_the_leader_first(cluster, fake_time):
    stopped = cluster.followers()[0]
    stopped.stop_docker()
    fake_time.sleep(60)  # long enough for the swarm to mark the node as down
    # `active` and `led_first` each return a view of the cluster: without down nodes, and with the leader first.
    omitted_machines = set(cluster.machines) - set(active(cluster).machines)
    assert omitted_machines == {stopped}
    first_machine, *_ = led_first(cluster).machines
    assert first_machine == wait_for_leader(cluster)


def test_service_without_a_task_is_idle(cluster, monkeypatch):
    """`all_run` and `none_idle` are conditions to wait for: each returns `Done` or `NotYet`."""
    services.create(cluster.managers[0], "web")
    cluster.wait(said("every service runs"), lambda: serving.all_run(cluster), seconds=60)
    assert isinstance(serving.none_idle(cluster), Done)
    # Make every service appear to have no task on any node.
    monkeypatch.setattr(services.Running, "placement", lambda *_: {})
    assert isinstance(serving.all_run(cluster), NotYet)
    assert isinstance(serving.none_idle(cluster), NotYet)


@pytest.mark.parametrize(
    ("service", "error"),
    [({}, "has no image"), ({"image": "redis"}, "registry access is off")],
    ids=["no image", "image needs a registry"],
)
def test_unavailable_image_is_rejected(course, service, error):
    """`known` lists the images that the nodes have. The service is rejected until it uses one of them."""
    drill = course.order.drill
    leave_unchanged = str  # the stack has no variables to expand
    stack = Mock(services={"web": service}, expand_variables=leave_unchanged, file=drill.file)
    with pytest.raises(UsageProblem, match=error):
        serving.require_images(drill, {"app": stack}, known=["nginx"])

    stack.services = {"web": {"image": "nginx"}}
    serving.require_images(drill, {"app": stack}, known=["nginx"])  # does not raise


def test_probe_of_an_unpublished_port_is_rejected(course):
    without_probes = course.order.drill
    no_stacks = {}  # so no port is published
    no_mesh_problem = ""  # the lab has an ingress mesh
    serving.require_reachable(without_probes, no_stacks, mesh=no_mesh_problem)  # does not raise

    # A `ReadDrill` pairs the path of a drill file (`file`) with its parsed content (`drill`).
    content = without_probes.drill.model_copy(update={"probes": [Probe(http="http://{node}:81/")]})
    with_probe = ReadDrill(without_probes.file, content)
    with pytest.raises(UsageProblem, match="port 81"):
        serving.require_reachable(with_probe, no_stacks, mesh=no_mesh_problem)


def test_lost_nodes_names_a_node_that_is_not_listed(cluster):
    """`lost_nodes` yields a finding for each machine that is not among the swarm's nodes.

    `former={}` means that no machine was replaced.
    """
    swarm_objects = users_state(cluster.managers[0])
    nodes = members(cluster)
    assert [*lost_nodes(swarm_objects, nodes, cluster.machines, former={})] == []
    without_manager3 = [each for each in nodes if each.hostname != "manager3"]
    findings = lost_nodes(swarm_objects, without_manager3, cluster.machines, former={})
    assert [each.machine for each in findings] == ["manager3"]


def test_secret_digests_has_only_mounted_secrets(cluster, monkeypatch):
    """A digest comes from the secret's file in a container, so a secret that no container mounts has none."""
    for name in ("mounted", "unused"):
        # `typed(LINE)` runs `docker LINE`.
        cluster.client.typed(f"secret create {name} -", stdin="text", why=said("restore")).or_raise()
    monkeypatch.setattr("swarmdrill.compat.judging.hash_mounted_files", lambda *_: {"secret/mounted": ("digest",)})
    assert secret_digests(cluster, users_state(cluster.managers[0])) == {"mounted": "digest"}


def test_unreachable_machine_makes_the_verdict_unknown(course, monkeypatch):
    """The health report shows no problem, so the only cause is that manager3 did not answer."""
    monkeypatch.setattr("swarmdrill.compat.judging.read_drill_health", lambda *_, **__: LabHealth(()))
    course.found = [Reason(Cause.NO_LEADER, said("no leader"))]  # the drill's findings
    # `docker` lists Docker's own failures, and `reached` the machines that answered.
    unknown_causes = list(doubts(course, Costs(), docker=(), reached=["manager1", "manager2"]))
    assert unknown_causes == ["manager3 cannot be reached"]


def test_outcomes_are_collected_from_reports():
    """pytest repeats a test's properties in the report of each phase. The plugin must count the outcome once."""
    plugin = Outcomes()
    stored = json.dumps({"disaster": "bad-update", "verdict": "restores"})
    for when in ("setup", "call"):
        plugin.pytest_runtest_logreport(SimpleNamespace(when=when, user_properties=[(PROPERTY, stored)]))
    assert [each.verdict for each in plugin.outcomes] == ["restores"]


def test_preflight_facts_come_from_the_newest_backup():
    def backup(index, volume):
        """Return a backup with one volume. A higher Raft `index` means a newer backup."""
        volumes = [SimpleNamespace(name=volume)]
        state = SimpleNamespace(index=index, of_kind=lambda kind: volumes if kind == "volume" else [])
        return SimpleNamespace(state=state)

    assert of_backups([backup(9, "new"), backup(3, "old")]).volumes == ["new"]
