"""The scenarios that no claim's case needs: those that the simulation can run, and why it cannot run the others."""

from collections.abc import Mapping

from fakes.verdict_checks.drills import TIMERS
from fakes.verdict_checks.runner import ScenarioCase, load_scenario_module
from swarmdrill._internal.backup.manifest import CopyKind

UNPAIRED: Mapping[str, ScenarioCase] = {
    "even": ScenarioCase("quorum/test_quorum_loss", "test_even_number_bears_no_more", {"size": 4}, managers=4),
    "for a while": ScenarioCase("quorum/test_quorum_loss", "test_quorum_lost_for_a_while"),
    "with a backup": ScenarioCase("quorum/test_quorum_loss", "test_loss_of_the_quorum_with_a_backup", {"size": 3}),
    "changed services": ScenarioCase("services/test_changed_services", "test_services_changed_after_the_backup"),
    "served by size": ScenarioCase(
        "services/test_discovery", "test_served_after_the_restore_by_size", {"managers": 3}, clocked=TIMERS
    ),
    "workers restarted": ScenarioCase(
        "services/test_discovery",
        "test_served_after_the_restore_by_order",
        {"restore": load_scenario_module("services/test_discovery").restore_and_restart_workers},
        workers=2,
    ),
    "managers in turn": ScenarioCase(
        "services/test_discovery",
        "test_served_after_the_restore_by_order",
        {"restore": load_scenario_module("services/test_discovery").restore_and_start_in_turn},
        workers=2,
    ),
    "empty tasks": ScenarioCase("members/test_lost_parts", "test_empty_list_of_tasks"),
    "same paths": ScenarioCase("restore/test_archives", "test_archive_by_the_same_paths", managers=1),
    "damaged restore": ScenarioCase(
        "restore/test_damaged_restore",
        "test_damaged_restore_is_recognised",
        {
            "damage": load_scenario_module("restore/test_damaged_restore").forgotten,
            "kind": CopyKind.STALE,
            "victims": 1,
        },
    ),
    "leader alone": ScenarioCase("restore/test_restore_while_running", "test_restore_the_leader_while_the_others_run"),
    "snapshot of one": ScenarioCase("restore/test_snapshots", "test_snapshot_of_one_follower"),
    "snapshots apart": ScenarioCase("restore/test_snapshots", "test_snapshots_at_different_times"),
    "disk full": ScenarioCase("backup/test_disk_full", "test_disk_full_during_the_backup"),
    "new tokens": ScenarioCase("security/test_certificates", "test_rotated_after_the_backup", {"rotated": "tokens"}),
    "new root since": ScenarioCase(
        "security/test_certificates", "test_rotated_after_the_backup", {"rotated": "root CA"}, workers=1
    ),
}

# The scenarios whose verdicts are never negated, by function name, with the reason.
EXCLUDED_SCENARIOS: Mapping[str, str] = {
    "test_state_comparison": "it reads files of this host (/etc/hostname), which a unit test may not see",
    "test_service_network": "the simulation has no virtual addresses and no ingress mesh that answer",
    "test_power_loss_after_the_backup": "the fake hypervisor cannot cut the power",
    "test_power_loss_during_the_restore": "the fake hypervisor cannot cut the power",
    "test_random_sequences": "it searches with Hypothesis, so two runs need not play the same sequences",
    "test_on_failure_stays_down": "the simulated swarm has no `docker stop` and no container exit codes",
    "test_lost_volume": "the simulated swarm cannot remove a volume or list its files",
    "test_lost_registry": "the simulated swarm has no registry",
}
