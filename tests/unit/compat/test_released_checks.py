"""Legacy checks and waits, such as `WayBack` (the waits for each recovery phase), work on a simulated swarm.

Old names: `said` is now `message`, and `doubts` are the causes of an unknown verdict. The fixture `course` is a drill's
shared state, with its machines (`cast`), request (`order`), monitor (`pulse`) and findings (`found`).

Each `WayBack` method waits for one phase, and returns whether it was reached: `led` (a leader), `complete` (all nodes
ready), `served` (probes pass), `run` (services run) and `found` (service discovery works).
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
    return course.cast.cluster


def test_way_back_records_each_phase_that_it_reaches(course, cluster):
    phase_waits = WayBack(cluster, course.pulse, time.time())
    assert phase_waits.managers() == cluster.managers
    assert phase_waits.led()
    assert phase_waits.complete(problems=lambda _: [])
    assert phase_waits.served(expected={}, lost=False)
    assert phase_waits.run()
    assert phase_waits.found(service=None)  # creates its own probe service
    phases = ["leader", "nodes ready", "users served", "services run", "discovery whole"]
    assert [span.what for span in phase_waits.spans] == phases  # a span is the time that one phase took
    assert phase_waits.problems == {}


def test_way_back_records_why_a_phase_was_not_reached(course, cluster):
    phase_waits = WayBack(cluster, course.pulse, time.time())
    assert not phase_waits.complete(problems=lambda _: [said("no leader")])
    # The probe "page" never passes. `lost` means that a service is gone, which shortens the wait.
    assert not phase_waits.served(expected={"page": 1}, lost=True)
    cluster.stop_docker(cluster.managers)
    assert not phase_waits.led()
    assert phase_waits.spans == []
    assert list(phase_waits.problems) == ["nodes ready", "users served", "leader"]


def test_machine_list_helpers_omit_a_down_node_and_put_the_leader_first(cluster, fake_time):
    stopped = cluster.followers()[0]
    stopped.stop_docker()
    fake_time.sleep(60)  # long enough for the swarm to mark the node as down
    omitted_machines = set(cluster.machines) - set(active(cluster).machines)
    assert omitted_machines == {stopped}
    assert led_first(cluster).machines[0] == wait_for_leader(cluster)


def test_service_without_a_task_is_idle(cluster, monkeypatch):
    services.create(cluster.managers[0], "web")
    cluster.wait(said("every service runs"), lambda: serving.all_run(cluster), seconds=60)
    assert isinstance(serving.none_idle(cluster), Done)
    # Make every service appear to have no task on any node.
    monkeypatch.setattr(services.Running, "placement", lambda *_: {})
    assert all(isinstance(check(cluster), NotYet) for check in (serving.all_run, serving.none_idle))


@pytest.mark.parametrize(
    ("service", "error"),
    [({}, "has no image"), ({"image": "redis"}, "registry access is off")],
    ids=["no image", "image needs a registry"],
)
def test_unavailable_image_is_rejected(course, service, error):
    # With `str` as `expand_variables`, the stack's values stay unchanged. The nodes have only the image nginx.
    stack = Mock(services={"web": service}, expand_variables=str, file=course.order.drill.file)
    with pytest.raises(UsageProblem, match=error):
        serving.require_images(course.order.drill, {"app": stack}, known=["nginx"])
    stack.services = {"web": {"image": "nginx"}}
    serving.require_images(course.order.drill, {"app": stack}, known=["nginx"])


def test_probe_of_an_unpublished_port_is_rejected(course):
    drill = course.order.drill
    # `{}` means that no stack publishes a port. `mesh` is the reason why the lab has no ingress mesh: "" if it has one.
    serving.require_reachable(drill, {}, mesh="")
    probed = ReadDrill(drill.file, drill.drill.model_copy(update={"probes": [Probe(http="http://{node}:81/")]}))
    with pytest.raises(UsageProblem, match="port 81"):
        serving.require_reachable(probed, {}, mesh="")


def test_lost_nodes_names_a_node_that_is_not_listed(cluster):
    """`former={}` means that no machine was replaced."""
    before = users_state(cluster.managers[0])  # the swarm's objects
    nodes = members(cluster)
    assert [*lost_nodes(before, nodes, cluster.machines, former={})] == []
    others = [each for each in nodes if each.hostname != "manager3"]
    assert [each.machine for each in lost_nodes(before, others, cluster.machines, former={})] == ["manager3"]


def test_secret_digests_has_only_mounted_secrets(cluster, monkeypatch):
    for name in ("mounted", "unused"):
        cluster.client.typed(f"secret create {name} -", stdin="text", why=said("restore")).or_raise()
    monkeypatch.setattr("swarmdrill.compat.judging.hash_mounted_files", lambda *_: {"secret/mounted": ("digest",)})
    assert secret_digests(cluster, users_state(cluster.managers[0])) == {"mounted": "digest"}


def test_unreachable_machine_makes_the_verdict_unknown(course, monkeypatch):
    monkeypatch.setattr("swarmdrill.compat.judging.read_drill_health", lambda *_, **__: LabHealth(()))
    course.found = [Reason(Cause.NO_LEADER, said("no leader"))]
    # `docker` lists Docker's own failures, and `reached` the machines that answered.
    unknown_causes = list(doubts(course, Costs(), docker=(), reached=["manager1", "manager2"]))
    assert unknown_causes == ["manager3 cannot be reached"]


def test_outcomes_are_collected_from_reports():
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
