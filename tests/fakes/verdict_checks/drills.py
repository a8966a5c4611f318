"""The scenarios that the claims' cases run, each with one set of parameters, by a short name."""

from collections.abc import Mapping

from fakes.simulator.deviations import Deviation
from fakes.verdict_checks.claims import combine_setups, elected_first, with_deviations
from fakes.verdict_checks.runner import ScenarioCase
from swarmdrill._internal.base import trace
from swarmdrill._internal.lab.workload import probes
from swarmdrill._internal.members import upgrade
from swarmdrill._internal.scenario_support import recovery_timing

# These modules time a recovery.
TIMERS = (trace, probes, recovery_timing)

DRILLS: Mapping[str, ScenarioCase] = {
    "full flow": ScenarioCase("restore/test_full_flow", "test_full_flow"),
    "restore one": ScenarioCase("restore/test_restore_one", "test_restore_only_one", {"restored": "follower"}),
    "nested copy": ScenarioCase("restore/test_restore_existing_directory", "test_restore_onto_existing_directory"),
    "copied over": ScenarioCase("restore/test_copied_over", "test_backup_copied_over_the_state", managers=1),
    "archive": ScenarioCase(
        "restore/test_archives",
        "test_archive_by_other_paths",
        {"packed": "by its name", "unpacked": "in itself"},
        managers=1,
    ),
    "beyond compose": ScenarioCase("services/test_state_beyond_compose", "test_state_beyond_compose"),
    "minority": ScenarioCase("quorum/test_quorum_loss", "test_loss_of_a_minority", {"size": 3}),
    "majority": ScenarioCase("quorum/test_quorum_loss", "test_loss_of_the_quorum", {"size": 3}),
    "majority of five": ScenarioCase("quorum/test_quorum_loss", "test_loss_of_the_quorum", {"size": 5}, managers=5),
    "forced": ScenarioCase("quorum/test_force_new_cluster", "test_force_new_cluster", {"restored": "follower"}),
    "some, the newest wins": ScenarioCase("restore/test_restore_some", "test_restore_some", {"restored": "leader"}),
    "some, the old ones win": ScenarioCase(
        "restore/test_restore_some", "test_restore_some", {"restored": "first follower"}
    ),
    "follower alone": ScenarioCase(
        "restore/test_restore_while_running", "test_restore_a_follower_while_the_others_run", {"which": 0}
    ),
    "other machine": ScenarioCase("restore/test_other_machine", "test_restore_on_another_machine"),
    "rolling": ScenarioCase("backup/test_rolling_backup", "test_rolling_backup"),
    "costs": ScenarioCase("backup/test_backup_costs", "test_leader_or_follower"),
    "hot": ScenarioCase("backup/test_hot_copy", "test_hot_copies"),
    "last manager": ScenarioCase("members/test_membership", "test_last_manager_cannot_be_demoted"),
    "inspect": ScenarioCase("members/test_membership", "test_node_inspect_says_who_is_well"),
    "rejoin": ScenarioCase("members/test_membership", "test_remove_and_rejoin"),
    "two promoted": ScenarioCase(
        "members/test_promotions", "test_two_workers_are_promoted_at_once", managers=1, workers=2
    ),
    "promoted later": ScenarioCase(
        "members/test_promotions", "test_promoted_after_its_manager_went", {"went": "lost"}, workers=1
    ),
    "replaced": ScenarioCase("members/test_replacements", "test_replaced_without_demotion", workers=2),
    "bound": ScenarioCase("services/test_constraints", "test_bound_to_a_machine_that_joins_again"),
    "large state": ScenarioCase("members/test_large_state", "test_manager_joins_a_large_swarm", managers=1, workers=1),
    "large configs": ScenarioCase("services/test_large_assignments", "test_more_than_4_mb_for_each_machine"),
    "old address": ScenarioCase("restore/test_old_address", "test_restore_with_the_old_address"),
    "copy beside": ScenarioCase(
        "restore/test_clone", "test_backup_tried_in_reach_of_its_swarm", {"forced": True}, workers=1
    ),
    "prepared task": ScenarioCase(
        "services/test_prepared_task", "test_engine_crashes_before_a_task_starts", managers=1
    ),
    "left network": ScenarioCase("services/test_left_networks", "test_network_of_a_swarm_that_was_left", managers=1),
    "host bits": ScenarioCase("upgrade/test_networks", "test_subnet_with_host_bits", managers=1),
    "new option": ScenarioCase("upgrade/test_downgrade", "test_option_that_an_older_engine_does_not_know", managers=1),
    "leader first": ScenarioCase("upgrade/test_leader_first", "test_leader_upgraded_first"),
    "newcomer": ScenarioCase("services/test_newcomers", "test_newcomer_without_a_second_try"),
    "deployed again": ScenarioCase("restore/test_redeploy", "test_deployed_again_after_a_restore"),
    "two addresses": ScenarioCase("quorum/test_addresses", "test_force_with_two_addresses"),
    "damaged tasks": ScenarioCase(
        "members/test_lost_parts", "test_damaged_list_of_tasks", {"damage": "a page of zeroes", "failing": 2}
    ),
    "all but the state": ScenarioCase("members/test_lost_parts", "test_manager_loses_all_but_its_state"),
    "live-restore": ScenarioCase("members/test_engine_settings", "test_live_restore_in_a_swarm"),
    "rebalance": ScenarioCase("members/test_membership", "test_tasks_are_not_rebalanced"),
    "removed node": ScenarioCase("members/test_membership", "test_tasks_of_a_removed_node"),
    "reinstalled": ScenarioCase("members/test_reinstalled_manager", "test_reinstalled_managers_join_again"),
    "promoted": ScenarioCase("members/test_rolled_back_worker", "test_worker_is_rolled_back_and_promoted"),
    "added": ScenarioCase("members/test_changed_members", "test_manager_added_after_the_backup", workers=2),
    "demoted": ScenarioCase(
        "members/test_changed_members", "test_manager_gone_after_the_backup", {"change": "demoted"}, workers=1
    ),
    "lost log": ScenarioCase("members/test_lost_parts", "test_manager_loses_its_log"),
    "lost certificate": ScenarioCase("members/test_lost_parts", "test_manager_loses_its_certificate"),
    "running tasks": ScenarioCase("services/test_changed_services", "test_tasks_running_during_the_restore", workers=1),
    "allocation": ScenarioCase("services/test_allocation", "test_allocation"),
    "demoted leader": ScenarioCase("quorum/test_force_quirks", "test_leader_is_demoted"),
    "data path port": ScenarioCase("quorum/test_force_quirks", "test_data_path_port_is_ignored"),
    "forced and locked": ScenarioCase("quorum/test_force_quirks", "test_force_with_autolock"),
    "new addresses": ScenarioCase("quorum/test_addresses", "test_all_managers_change_their_addresses"),
    "new port": ScenarioCase("quorum/test_addresses", "test_force_with_another_port"),
    "new address": ScenarioCase("quorum/test_addresses", "test_force_at_another_address"),
    "locked restart": ScenarioCase("security/test_autolock", "test_locked_manager_restarts"),
    "key while down": ScenarioCase("security/test_autolock", "test_key_rotated_while_down"),
    "locked restore": ScenarioCase("security/test_autolock", "test_restore_locked", {"key": "rotated"}),
    "locked since": ScenarioCase("security/test_autolock", "test_autolock_switched_after_the_backup", {"later": "on"}),
    "returning": ScenarioCase("quorum/test_force_quirks", "test_managers_return_after_a_forced_new_cluster"),
    "lifetime": ScenarioCase("security/test_certificates", "test_certificate_lifetime"),
    "served": ScenarioCase("services/test_discovery", "test_served_after_the_restore", workers=2, clocked=TIMERS),
    "all restarted": ScenarioCase(
        "services/test_discovery", "test_served_after_a_restart_of_all_machines", workers=2, clocked=TIMERS
    ),
    "new root": ScenarioCase("security/test_certificates", "test_root_rotation_invalidates_tokens"),
    "snapshots": ScenarioCase("security/test_certificates", "test_snapshots_kept", {"kept": 3}),
    "snapshots of all": ScenarioCase("restore/test_snapshots", "test_snapshots_of_every_manager"),
    "another behind": ScenarioCase("restore/test_restore_one", "test_restore_one_with_another_behind"),
    "leader rolled back": ScenarioCase("restore/test_rolled_back_leader", "test_rolled_back_leader"),
    "other version": ScenarioCase(
        "upgrade/test_upgrade", "test_backup_of_another_version", {"choose": upgrade.upgrade_to_newest}, engine="26.1.5"
    ),
    "upgrade": ScenarioCase("upgrade/test_upgrade", "test_rolling_upgrade"),
    "expired": ScenarioCase("security/test_expired_certificates", "test_restore_after_the_certificates_expired"),
    **{
        damage: ScenarioCase(
            "backup/test_incomplete_backup",
            "test_damaged_backup_of_one_manager",
            {"damage": damage, "claims": claims, "state": state, "word": word},
        )
        for damage, claims, state, word in (
            ("no certificates", ("A13",), "inactive", ""),
            ("another manager's log", ("A6",), "error", "decrypt"),
            ("log cut off", ("swarmkit#2959",), "error", "irreparable WAL error"),
        )
    },
    # An engine that mends it, on the manager that made the swarm.
    "log mended": ScenarioCase(
        "backup/test_incomplete_backup",
        "test_damaged_backup_of_one_manager",
        {"damage": "log cut off", "claims": ("swarmkit#2959",), "state": "error", "word": "irreparable WAL error"},
        engine="28.5.2",
        begins=combine_setups(elected_first("manager3"), with_deviations(Deviation.LOGS_ARE_MENDED)),
    ),
}
