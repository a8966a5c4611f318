"""The public API for authors of scenarios, procedures, faults and providers.

These names keep working in later releases. Everything under `swarmdrill._internal` may change.

Example:
    ```python
    from swarmdrill.api import Cluster, Procedure, Stack, expecting, message, scenario


    @scenario(id="stack-returns", revision=1, title=message("A removed stack comes back"), claims=("D1",))
    def test_stack_returns(cluster: Cluster, procedure: Procedure, stack: Stack) -> None:
        stack.bring_up(cluster)
        backup = procedure.backup(cluster)
        stack.take_away(cluster)
        procedure.restore(cluster, backup)
        with expecting(("D1",), message("the stack runs again")) as seen:
            seen.append(stack.wait_running(cluster))
    ```
"""

from swarmdrill._internal.backup.backup import Backup
from swarmdrill._internal.backup.inspector.backup_set import diff_states
from swarmdrill._internal.backup.inspector.inspection import Inspection, inspect
from swarmdrill._internal.backup.inspector.source import read_backup
from swarmdrill._internal.backup.raft.model import ReplicaFate
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken, UsageProblem
from swarmdrill._internal.base.messages import Message, as_message, message, quoted
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.base.trace import phase, trial
from swarmdrill._internal.base.waiting import Answer, Done, Never, NotYet
from swarmdrill._internal.host.host import Host
from swarmdrill._internal.lab.faults.interface import Fault
from swarmdrill._internal.lab.faults.loading import FaultLoader
from swarmdrill._internal.lab.machines.build.releases import EngineRelease
from swarmdrill._internal.lab.machines.capabilities import (
    ENGINE_CHANGE,
    OWN_CLOCK,
    OWN_DISK,
    SERVICE_VIPS,
    SNAPSHOTS,
    ProviderReport,
    abilities,
)
from swarmdrill._internal.lab.machines.provider import Hypervisor, Label, Provider
from swarmdrill._internal.lab.swarm.clock import sync_with_host as sync_clock
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.engine import Engine
from swarmdrill._internal.lab.swarm.files import read_manifest
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError, DaemonSilent, EngineRefused, Reply
from swarmdrill._internal.lab.swarm.snapshots import roll_back, snapshot
from swarmdrill._internal.lab.workload.example_stack import INDEX_HTML as EXAMPLE_PAGE, write_compose_file, write_index
from swarmdrill._internal.lab.workload.objects import (
    configs,
    create_config,
    create_network,
    create_secret,
    wait_everywhere,
    wait_nowhere,
)
from swarmdrill._internal.lab.workload.services import (
    create as create_service,
    remove as remove_service,
    update as update_service,
)
from swarmdrill._internal.lab.workload.stack import Stack
from swarmdrill._internal.lab.workload.tasks import served_page
from swarmdrill._internal.lab.workload.volumes import create_volume, remove_volume, volumes
from swarmdrill._internal.members.membership import demote, leave as leave_swarm, promote, remove as remove_node
from swarmdrill._internal.observe.assertions import expect, expecting, require
from swarmdrill._internal.observe.raft_logs import (
    compare_settled_logs,
    expect_matching_logs,
    expect_newest,
    read_raft_log,
    wait_for_replicated_log,
)
from swarmdrill._internal.observe.recovery.availability_probe import AvailabilityProbe
from swarmdrill._internal.observe.state import read_healthy_state, summarize_changes, wait_for_same_state
from swarmdrill._internal.observe.state_markers import (
    ManagerState,
    common_state,
    make_newest_state,
    make_old_state,
    read_shown_states,
)
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure, numbered_step
from swarmdrill._internal.procedures.interface import Procedure, Restoration
from swarmdrill._internal.procedures.steps import DocumentSteps, Steps, StepsAround
from swarmdrill._internal.procedures.unlocking import UnlockingSteps
from swarmdrill._internal.pytestplugin.markers import Shape, case, scenario

__all__ = [  # noqa: RUF022  (grouped as in the reference)
    # Scenarios
    "scenario",
    "case",
    "Shape",
    "expect",
    "expecting",
    "require",
    "message",
    "quoted",
    "as_message",
    "Message",
    "phase",
    "trial",
    "Settings",
    # Waits and errors
    "Answer",
    "Done",
    "NotYet",
    "Never",
    "ConditionNotMet",
    "LabBroken",
    "UsageProblem",
    # The lab
    "Cluster",
    "Machine",
    "Engine",
    "Reply",
    "DaemonError",
    "DaemonSilent",
    "EngineRefused",
    "sync_clock",
    "snapshot",
    "roll_back",
    "SNAPSHOTS",
    "SERVICE_VIPS",
    "OWN_CLOCK",
    "OWN_DISK",
    "ENGINE_CHANGE",
    "promote",
    "demote",
    "leave_swarm",
    "remove_node",
    # Workloads
    "Stack",
    "EXAMPLE_PAGE",
    "write_compose_file",
    "write_index",
    "create_service",
    "update_service",
    "remove_service",
    "configs",
    "create_config",
    "create_secret",
    "create_network",
    "wait_everywhere",
    "wait_nowhere",
    "volumes",
    "create_volume",
    "remove_volume",
    "served_page",
    "AvailabilityProbe",
    # Swarm state and Raft logs
    "read_healthy_state",
    "wait_for_same_state",
    "summarize_changes",
    "ManagerState",
    "make_old_state",
    "make_newest_state",
    "read_shown_states",
    "common_state",
    "read_raft_log",
    "wait_for_replicated_log",
    "compare_settled_logs",
    "expect_newest",
    "expect_matching_logs",
    "ReplicaFate",
    # Procedures
    "Procedure",
    "Restoration",
    "DocumentProcedure",
    "numbered_step",
    "Steps",
    "DocumentSteps",
    "StepsAround",
    "UnlockingSteps",
    "Backup",
    "read_manifest",
    # Backup files
    "read_backup",
    "inspect",
    "Inspection",
    "diff_states",
    # Faults and providers
    "Fault",
    "FaultLoader",
    "Provider",
    "Hypervisor",
    "Label",
    "ProviderReport",
    "abilities",
    "EngineRelease",
    "Host",
]
