"""Temporarily downgrade a swarm to an older Docker version."""

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.lab.machines.capabilities import ENGINE_CHANGE
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.members import upgrade
from swarmdrill._internal.observe.assertions import expect, require
from swarmdrill._internal.pytestplugin.markers import Shape, scenario

CHANGED, UNTOUCHED, SCORE = "changed", "untouched", 500


@scenario(
    id="option-that-an-older-engine-does-not-know",
    revision=1,
    title=message("A service with a new option is changed by an older engine"),
    claims=("R20",),
    needs=(ENGINE_CHANGE,),
    shape=Shape(
        managers=1,
        engine=lambda run: upgrade.downgrade_from_newest(run).before,
        engine_after=lambda run: upgrade.downgrade_from_newest(run).after,
    ),
)
def test_option_that_an_older_engine_does_not_know(cluster: Cluster, drill_settings: Settings) -> None:
    """Update a service on an older Docker version.

    It rewrites the whole spec and drops options that it does not know.
    """
    versions, manager = upgrade.downgrade_from_newest(drill_settings.engine), cluster.managers[0]
    upgrade.prepare_engine_image(cluster, versions.after)
    with phase("create two services with a new option"):
        for service in (CHANGED, UNTOUCHED):
            services.create(manager, service, oom_score=SCORE)
            known = services.read_oom_score(manager, service)
            require(
                message("the newer engine supports the option"),
                holds=known == SCORE,
                observed=message("{score}", score=known),
            )
    upgrade.change_engine(cluster, cluster.managers, versions.after)
    cluster.wait_ready()
    with phase("the older engine changes one of them"):
        reply = services.update(manager, CHANGED, environment={"CHANGED": "yes"})
        require(
            message("the update succeeds without a warning"),
            holds=reply.succeeded and not reply.has_stderr,
            observed=reply.describe(),
        )
    upgrade.change_engine(cluster, cluster.managers, versions.before)
    cluster.wait_ready()
    changed, untouched = services.read_oom_score(manager, CHANGED), services.read_oom_score(manager, UNTOUCHED)
    expect(
        ("R20",),
        message("back on the newer engine, only the updated service has lost the option"),
        holds=(changed, untouched) == (0, SCORE),
        observed=message(
            "OOM score adjustment after {versions} and back: {changed} in the updated service, {untouched} in the "
            "other",
            versions=versions.describe(),
            changed=changed,
            untouched=untouched,
        ),
    )
