"""Restore one manager from a damaged backup, or from another manager's, and observe its engine."""

import pytest

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.lab.faults.directories import DAMAGES, DamageTarget
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.replies import IRREPARABLE_WAL_ERROR, EngineRefused
from swarmdrill._internal.lab.workload.objects import configs, wait_everywhere, wait_listed
from swarmdrill._internal.members.quorum import wait_can_manage
from swarmdrill._internal.observe.assertions import expect, expecting, require
from swarmdrill._internal.observe.engine_state import wait_for_swarm_state
from swarmdrill._internal.observe.raft_logs import wait_for_matching_logs
from swarmdrill._internal.observe.state_markers import BACKED_UP_MARKER, make_newest_state, make_old_state
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.pytestplugin.markers import case as row, scenario
from swarmdrill._internal.scenario_support.refusals import expect_refusal

CUT_OFF = "log cut off"
# `pending` means that the engine started swarm mode and is looking for the other managers.
INACTIVE, ERROR, PENDING, ACTIVE = "inactive", "error", "pending", "active"


def damaged(damage: str, claims: tuple[str, ...], state: str, word: str = "") -> object:
    """Build a case from a damage, its claims, and the expected swarm state and error text."""
    marked = (*claims, "R9") if damage == CUT_OFF else claims
    return row(damage, claims, state, word, id=damage, claims=marked)


@scenario(
    id="damaged-backup-of-one-manager",
    revision=1,
    title=message("Damaged backup of one manager"),
    claims=("A6", "A13", "R9", "swarmkit#2959"),
    severity="critical",
    restarts=2,
)
@pytest.mark.parametrize(
    ("damage", "claims", "state", "word"),
    [
        damaged("no certificates", ("A13",), INACTIVE),
        damaged("empty directory", ("A13",), INACTIVE),
        damaged("no log", ("A13",), ERROR, "raft node"),
        damaged("another manager's log", ("A6",), ERROR, "decrypt"),
        damaged(CUT_OFF, ("swarmkit#2959",), ERROR, IRREPARABLE_WAL_ERROR),
        damaged("flipped byte in the log", (), ERROR, IRREPARABLE_WAL_ERROR),
        damaged("open modes", (), PENDING),
        damaged("another owner", (), PENDING),
    ],
)
def test_damaged_backup_of_one_manager(
    cluster: Cluster, procedure: DocumentProcedure, damage: str, claims: tuple[str, ...], state: str, word: str
) -> None:
    """Restore all managers, one from a damaged backup: the others form a quorum and recover the state.

    Without its certificates, Docker silently drops out of the swarm at its next start and deletes the remaining state.
    With an unreadable log, it starts without swarm mode and reports why; some versions repair a log that is only
    truncated. File modes and owners make no difference.
    """
    make_old_state(cluster)
    backup = procedure.backup(cluster)
    make_newest_state(cluster)
    victim, donor = cluster.followers()
    with phase("restore every manager"):
        procedure.replace_state_directories(cluster, backup)
    with phase("{victim}: {damage}", victim=victim, damage=damage):
        DAMAGES[damage](DamageTarget(victim, donor, backup))
        victim.start_docker()
    found = wait_for_swarm_state(cluster, victim)
    expect(
        claims,
        message("{victim} reports swarm state {state} with a {word} error", victim=victim, state=state, word=word),
        holds=found.matches(state, word),
        observed=found.describe(),
    )
    with phase("start the other managers"):
        cluster.start_docker([machine for machine in cluster.managers if machine != victim])
    with expecting((), message("the others get the old state back")):
        wait_can_manage(cluster, donor)
        wait_listed(cluster, donor, f"config/{BACKED_UP_MARKER}")
    if found.state not in (PENDING, ACTIVE):
        require(
            message("the manager's error matches the injected damage"),
            holds=found.matches(state, word),
            observed=found.describe(),
        )
        with expecting(
            claims, message("{victim} has none of the state, even with the others running", victim=victim)
        ) as seen:
            with expect_refusal(EngineRefused) as refusal:
                seen.append(message("it has {configs:,}", configs=configs(victim.engine)))
            seen.append(refusal.last_line)
            require(
                message("it is not a manager"),
                holds=refusal.message_contains("not a swarm manager"),
                observed=wait_for_swarm_state(cluster, victim).describe(),
            )
        return

    def follows() -> Message:
        cluster.wait_ready()
        wait_everywhere(cluster, f"config/{BACKED_UP_MARKER}")
        return wait_for_matching_logs(cluster)

    # Some versions repair a truncated log that others reject.
    mended = ("R9",) if damage == CUT_OFF else ()
    joined, answer = try_wait(follows)
    expect(
        mended,
        message("{victim} follows the others, and has the old state", victim=victim),
        holds=joined,
        observed=answer,
    )
