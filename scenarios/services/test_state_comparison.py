"""Test the swarm state comparison: cause every kind of loss, and check that it is reported."""

from functools import partial

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import join_messages, message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.lab.workload.canaries import Canaries
from swarmdrill._internal.lab.workload.objects import label_node
from swarmdrill._internal.members import membership, pki
from swarmdrill._internal.observe.assertions import expect, expecting, require
from swarmdrill._internal.observe.state import read_cluster_state
from swarmdrill._internal.pytestplugin.markers import Shape, scenario
from swarmdrill._internal.scenario_support import planted_losses
from swarmdrill._internal.scenario_support.refusals import expect_refusal


@scenario(
    id="state-comparison-sees-every-loss",
    revision=1,
    title=message("The state comparison detects every loss"),
    shape=Shape(managers=3),
    severity="critical",
    restarts=6,
)
def test_state_comparison(cluster: Cluster) -> None:
    """Remove every setting that a docker command can remove, and check that the comparison reports each field.

    Each kind of object is tested in turn. Its losses are then undone and no differences may remain, so that one loss
    cannot hide another. Managers never reveal a secret's contents, so canary tasks detect changes to them.
    """
    first, member = cluster.managers[0], cluster.followers()[-1]
    with phase("create objects with many settings"):
        planted_losses.run_docker_commands(first, planted_losses.SETUP_COMMANDS)
        label_node(first.engine, member.name, "zone", "north")
        services.run_global_service(cluster, first, "everywhere")
        canaries = Canaries()
        canaries.create(cluster)
    kinds = {
        message("services"): planted_losses.SERVICE_LOSSES,
        message("secrets, configs and networks"): planted_losses.IMMUTABLE_OBJECT_LOSSES,
        message("nodes"): planted_losses.node_losses(member.name),
        message("the cluster"): planted_losses.CLUSTER_LOSSES,
    }
    answers = []
    for kind, planted in kinds.items():
        with phase("lose {number} settings of {kind}", number=len(planted), kind=kind):
            answers.append(
                try_wait(partial(planted_losses.expect_detected, first, planted_losses.PlantedLoss.combine(planted)))
            )
    trace.observe(message("comparison result"), message("{lines:lines}", lines=[answer for _, answer in answers]))
    missed = [answer for named, answer in answers if not named]
    expect(
        (),
        message("the comparison reports each loss, and no differences once the loss is undone"),
        holds=not missed,
        observed=join_messages(
            missed, if_empty=message("{number} losses, all detected", number=sum(map(len, kinds.values())))
        ),
    )
    with (
        phase("{member} is a worker for a while", member=member),
        expecting((), message("the comparison reports the changed role and the lost Raft membership")) as seen,
    ):
        before = read_cluster_state(first.engine)
        membership.demote(member, through=first).or_raise()
        lost = [f"node/{member.name} {field}" for field in ("Spec.Role", "ManagerStatus")]
        seen.append(planted_losses.wait_until_detected(first.engine, before, lost))
        membership.wait_until_worker(cluster, first, member)
        membership.promote(member, through=first).or_raise()
        planted_losses.require_same_state(first, before)
    with phase("change the contents of a secret and a config, keeping their names"):
        canaries.remove(cluster)
        Canaries(text="another").create(cluster)
        with expect_refusal(ConditionNotMet) as refusal:
            canaries.wait_intact(cluster)
        require(
            message("the canaries detect the change"),
            holds=refusal.message_contains("secret another"),
            observed=refusal.last_line,
        )
    with (
        phase("rotate the root CA"),
        expecting((), message("the comparison reports the changed trust root of the swarm and of each node")) as seen,
    ):
        before = read_cluster_state(first.engine)
        pki.rotate_root_ca(first)
        roots = [f"node/{machine.name} Description.TLSInfo.TrustRoot" for machine in cluster.machines]
        seen.append(planted_losses.wait_until_detected(first.engine, before, ["cluster TLSInfo.TrustRoot", *roots]))
