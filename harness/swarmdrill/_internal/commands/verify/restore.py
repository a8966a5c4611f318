"""Restore backups on empty machines, compare the resulting swarm with their contents, and try its services."""

import shlex
import time
from base64 import b64encode
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from functools import partial
from pathlib import Path

from swarmdrill._internal.backup.inspector.objects import ObjectKind, StoredObject
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.base.note_kinds import NoteKind
from swarmdrill._internal.commands.verify.comparison import ISOLATION_FAULTS, compare_objects, list_manager_objects
from swarmdrill._internal.commands.verify.images import LabImages, image_name, load_images, unpin_image_digest
from swarmdrill._internal.commands.verify.isolation import OutboundTraffic, isolate, read_outbound_traffic
from swarmdrill._internal.commands.verify.packing import repack_state
from swarmdrill._internal.commands.verify.plan import BackedUpManager, RestorePlan
from swarmdrill._internal.commands.verify.report import (
    BackupVerdict,
    RequirementKind,
    RestoredAs,
    RestoredObject,
    UnmetRequirement,
)
from swarmdrill._internal.commands.verify.service_startup import ServiceStartup, find_startup_blockers
from swarmdrill._internal.execution.health import read_drill_health
from swarmdrill._internal.execution.roles import working_manager
from swarmdrill._internal.judge.attribution import find_culprit
from swarmdrill._internal.judge.causes import pair_with_causes
from swarmdrill._internal.judge.checks import SWARM_CHECKS, check_usable
from swarmdrill._internal.judge.observation import Baseline, Observation
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.recording import Checkpoint, Recording
from swarmdrill._internal.judge.results import NotChecked
from swarmdrill._internal.judge.wording import collect_advice
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import Reply
from swarmdrill._internal.members import autolock
from swarmdrill._internal.observe.observer import Observer
from swarmdrill._internal.observe.recovery.wait import wait_for_recovery

COPY_SECONDS = 300
# A Raft log segment is preallocated with 64 MB, nearly all of it zeros. tar writes them out despite `--sparse`.
_EXTRACT_SPARSE = "tar --extract --gzip --sparse --same-owner --file=- --directory="


@dataclass
class VerifyJob:
    """The input of a `verify` run in a lab."""

    plan: RestorePlan
    images: tuple[Path, ...] = ()  # `docker save` archives
    unlock_keys: Mapping[str, str] = field(default_factory=dict, repr=False)  # by manager address
    uncommitted_ids: Collection[str] = ()  # the ids of the objects that had uncommitted changes at backup time


class RestoredBackup:
    """Restores the backups of a `VerifyJob` in a lab. `run` stores the results in the public attributes."""

    def __init__(self, job: VerifyJob, cluster: Cluster) -> None:
        self._plan, self._cluster = job.plan, cluster
        self._image_archives, self._unlock_keys = job.images, job.unlock_keys
        self._member_by_machine = dict(
            zip(cluster.managers, job.plan.members, strict=True)
        )  # one backed-up manager each
        self._uncommitted_ids = job.uncommitted_ids
        self.findings: list[Reason] = []
        self.notes: list[Message] = []
        self.objects: list[RestoredObject] = []
        self.traffic = OutboundTraffic(attempted={}, leaked={})  # the restored swarm's traffic to the outside
        self.not_checked: list[NotChecked] = []
        self.recording = ""  # the serialized observation, from which the checks can be replayed

    @property
    def verdict(self) -> BackupVerdict:
        return BackupVerdict.from_findings(self.findings)

    @property
    def problems(self) -> list[Message]:
        """The findings' texts, each cause before its consequences."""
        return [each.text for each, _ in pair_with_causes(self.findings)]

    @property
    def advice(self) -> dict[str, str]:
        """The advice by finding id; empty for a consequence."""
        return collect_advice(
            (each.id, "" if cause else each.advice) for each, cause in pair_with_causes(self.findings)
        )

    def run(self) -> None:
        """Restore the backup and check the swarm. Raises LabBroken if the lab fails."""
        cluster, members = self._cluster, self._member_by_machine
        services = [each for each in self._plan.objects if each.kind is ObjectKind.SERVICE]
        images = load_images(cluster, services, self._image_archives)
        if names := sorted(images.stand_ins):  # their services run the lab's own image (a stand-in) instead
            note = message(
                "a stand-in replaces these unavailable images: {names:,} (supply them with --images DIR)", names=names
            )
            self.notes.append(note)
        # Too few managers for a quorum need `swarm init --force-new-cluster`. () adds no options to it; None skips it.
        force_options = () if self._plan.forces_cluster else None
        isolate_machines = partial(isolate, cluster, members)
        with restoring_managers(cluster, members, isolate_machines, self._start_managers, force_options) as reply:
            if reply is not None and not reply.succeeded:
                text = message("cannot force a new cluster from the backup: {why}", why=reply.text)
                self.findings.append(Reason(Cause.NO_LEADER, text))
            has_leader = self._wait_for_swarm()
        if has_leader:
            with trace.phase("compare the restored state with the backup"):
                self.compare_with_backup()
                # Try the services only if nothing is lost. Otherwise a failure could be wrongly put down to the lab.
                if not self.findings:
                    self._try_services(services, images)
        self.traffic = read_outbound_traffic(cluster)

    def _start_managers(self) -> None:
        """Start Docker, and unlock all managers at once, because `swarm unlock` returns only when there is a quorum."""

        def unlock(machine: Machine) -> Reason | None:
            key = self._unlock_keys[self._member_by_machine[machine].address]
            reply = autolock.unlock(machine, key)
            text = message("{machine} cannot be unlocked: {why}", machine=machine, why=reply.text)
            return None if reply.succeeded else Reason(Cause.NODES_LOST, text, machine.name)

        self._cluster.start_docker(self._cluster.managers)
        if self._plan.locked:
            self.findings += filter(None, self._cluster.on_each(unlock, self._cluster.managers).values())

    def _wait_for_swarm(self) -> bool:
        """Wait until the swarm passes the checks that need no baseline. Return whether it has a leader."""
        nodes = {each.id: each for each in self._plan.objects if each.kind is ObjectKind.NODE}
        restored_nodes = [nodes[each.node_id] for each in self._plan.members if each.node_id in nodes]
        checks = SWARM_CHECKS
        has_active_node = any(each.details["availability"] == "active" for each in restored_nodes)
        # `check_usable` runs a test task, which needs the lab's built-in image and a node that accepts tasks.
        if not self._cluster.has_workload_image or not has_active_node:
            checks = tuple(each for each in checks if each is not check_usable)
            why = message("No restored node can run a test task")
            self.not_checked.append(NotChecked(message("Scheduling a new task"), why))
        observer = Observer(self._cluster, time.time())
        checkpoint = wait_for_recovery(message("restore"), observer, Baseline(Observation(hosts={})), checks)
        self._record_checkpoint(checkpoint)
        return bool(checkpoint.observation.leader)

    def _record_checkpoint(self, checkpoint: Checkpoint) -> None:
        """Store the checks' results. Raises LabBroken unless the backup is to blame for their problems."""
        assessment = checkpoint.assess()
        why = message("A backup does not record which network paths worked").with_kind(NoteKind.OUT_OF_SCOPE)
        self.not_checked += [*assessment.not_checked, NotChecked(message("Overlay traffic"), why)]
        # `ISOLATION_FAULTS` are changes that `verify` itself made to the machines, so they are not lab failures.
        health = read_drill_health(self._cluster, intended_faults=ISOLATION_FAULTS) if assessment.problems else None
        self.recording = Recording((checkpoint,), health).dump()
        if health:  # some check failed or could not run, so find out whether the lab is to blame
            lab_or_docker_faults = find_culprit([each.cause for each in assessment.failures], health).explanation
            if lab_or_docker_faults or not assessment.failures:  # a check that could not run never blames the backup
                raise LabBroken(join_messages([*lab_or_docker_faults, *assessment.problems]))
        self.findings += assessment.failures

    def compare_with_backup(self) -> None:
        """Compare every manager's objects with the backup. Raises LabBroken if the lab keeps one from answering."""
        listings, errors = list_manager_objects(self._cluster)  # both by machine name
        listings_by_member = {}  # by the name that each manager has in the backup
        for machine, member in self._member_by_machine.items():
            if machine.name in errors:
                text = message("{node} is not an active manager: {why}", node=member, why=errors[machine.name])
                self.findings.append(Reason(Cause.NODES_LOST, text, machine.name))
            elif listings[machine.name].node_id != member.node_id:
                new_id = listings[machine.name].node_id
                text = message("{node} has node ID {now} instead of {was}", node=member, now=new_id, was=member.node_id)
                self.findings.append(Reason(Cause.WRONG_MACHINE, text, machine.name))
            if machine.name in listings:
                listings_by_member[member.name] = listings[machine.name]
        if not listings_by_member:
            return
        for restored, problem in compare_objects(self._plan.objects, listings_by_member):
            self.objects.append(restored)
            if problem and restored.id in self._uncommitted_ids:
                note = message("{what}: that change was still being replicated at backup time", what=problem)
                self.notes.append(note)
            elif problem:
                cause = Cause.OBJECTS_LOST if restored.state is RestoredAs.LOST else Cause.OBJECTS_CHANGED
                self.findings.append(Reason(cause, problem))

    def _try_services(self, services: Sequence[StoredObject], images: LabImages) -> None:
        """Record which services start. This unpins their image digests, so call `compare_with_backup` first."""
        cluster, manager = self._cluster, working_manager(self._cluster)
        # There are no findings here, so an object can be lost only through a change that was uncommitted in the backup.
        lost_ids = {each.id for each in self.objects if each.state is RestoredAs.LOST}
        services = [each for each in services if each.id not in lost_ids]
        should_run = {each.id: each for each in services if _should_have_tasks(each)}
        node_ids = [member.node_id for member in self._plan.members]
        blockers = find_startup_blockers(cluster, manager, self._plan.objects, node_ids)  # unmet needs by service id
        startable = {  # the services that have all they need; an `absent` image is missing and can have no stand-in
            id_: each for id_, each in should_run.items() if not blockers[id_] and image_name(each) not in images.absent
        }
        # Let them start, and find those that do not.
        self.notes += filter(None, (unpin_image_digest(manager, each, images) for each in startable.values()))
        stand_in_ids = [id_ for id_, each in startable.items() if image_name(each) in images.stand_ins]
        names = {id_: each.name for id_, each in startable.items()}
        startup = ServiceStartup(names, stand_in_ids, restored_node_ids=node_ids, stale_task_ids=self._plan.task_ids)
        startup_failures = startup.find_idle_services(cluster, manager)  # why a service has no task, by its id
        self.notes += startup.shortener.substitutions.values()
        # Record for each service whether it runs, and what it lacks.
        unmet_needs = {each.id: (*_unmet_image_needs(each, images), *blockers[each.id]) for each in services}
        for id_, failure in startup_failures.items():
            unmet_needs[id_] += (failure,)
        is_running = {id_: id_ in startable and id_ not in startup_failures for id_ in should_run}
        self.objects = [  # `runs` is None for an object that is not a service that should run
            replace(each, runs=is_running.get(each.id), lacks=unmet_needs.get(each.id, ())) for each in self.objects
        ]


@contextmanager
def restoring_managers(
    cluster: Cluster,
    members: Mapping[Machine, BackedUpManager],
    adapt_network: Callable[[], None],
    start_managers: Callable[[], None],
    force_options: Sequence[str] | None,
) -> Iterator[Reply | None]:
    """Put the backups on their machines and start them, for `verify` and `upgrade --from-backup`.

    `adapt_network` runs while Docker is stopped. Unless `force_options` is None, the first manager forces a new
    cluster, and Docker's reply is yielded. The caller waits for the swarm inside the `with` block.
    """
    managers = [*members]
    with trace.phase("put the backup on {machines:,}", machines=managers):
        cluster.stop_docker(managers)
        cluster.on_each(lambda machine: replace_state_directory(machine, members[machine]), managers)
    adapt_network()
    with trace.phase("start the restored swarm"):
        start_managers()
        first = managers[0]
        yield None if force_options is None else force_new_cluster(first, members[first], *force_options)


def replace_state_directory(machine: Machine, member: BackedUpManager) -> None:
    packed = b64encode(repack_state(member.files)).decode()
    root = machine.data_root()
    machine.shell.quietly(f"rm -rf {root}/swarm {root}/network; mkdir -m 700 {root}/swarm")
    machine.shell.quietly(f"base64 --decode | {_EXTRACT_SPARSE}{root}/swarm", packed, timeout=COPY_SECONDS)


def force_new_cluster(machine: Machine, member: BackedUpManager, *options: str) -> Reply:
    line = shlex.join(["swarm", "init", "--force-new-cluster", "--advertise-addr", member.address, *options])
    return machine.engine.typed(line, why=message("too few managers to elect a leader"))  # runs `docker LINE`


def _unmet_image_needs(service: StoredObject, images: LabImages) -> list[UnmetRequirement]:
    name = image_name(service)
    if service.details["image"] in images.matched_by_digest or name not in (*images.stand_ins, *images.absent):
        return []
    what = message("the image {name} is not available in the lab", name=name)
    return [UnmetRequirement(RequirementKind.IMAGE, what)]


def _should_have_tasks(service: StoredObject) -> bool:
    """Whether a service should always have a task: it is neither a job nor scaled to 0."""
    mode = service.details["mode"]
    return mode == "global" or (mode == "replicated" and service.details["replicas"] != 0)
