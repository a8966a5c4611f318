"""Put backups on machines that have nothing else, start them, and compare what is there with what was in them."""

import shlex
import tarfile
from base64 import b64encode
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from io import BytesIO
from pathlib import Path, PurePosixPath
from typing import BinaryIO

from swarmdrill.backup.inspector import archives
from swarmdrill.backup.inspector.archives import Archive
from swarmdrill.backup.inspector.objects import ObjectKind, StoredObject
from swarmdrill.backup.inspector.state_files import StateFiles
from swarmdrill.backup.layout import SWARM_DIR
from swarmdrill.base import trace
from swarmdrill.base.errors import ConditionNotMet, UsageProblem
from swarmdrill.base.messages import UNSAID, Message, first_line_of, said
from swarmdrill.base.waiting import Answer, Done, Never, NotYet
from swarmdrill.certify.judging.killed import require_none
from swarmdrill.certify.stage.cast import through, views
from swarmdrill.certify.verification.isolation import Traffic, isolate, traffic
from swarmdrill.certify.verification.plan import RestorePlan
from swarmdrill.certify.verification.report import Restored
from swarmdrill.observe.engine_state import swarm_state
from swarmdrill.swarm.cluster import ELECTION_SECONDS, WORKLOAD, Cluster
from swarmdrill.swarm.machine import Machine
from swarmdrill.workload.objects import names_of
from swarmdrill.workload.services import what_runs
from swarmdrill.workload.stuck_networks import task_errors

# The name of the pytest plugin that holds the request. The request is never written anywhere.
ASKED = "swarmdrill-backup"
LOAD_SECONDS, RUNNING_SECONDS, COPY_SECONDS = 300, 60, 300
_LISTED = (ObjectKind.SERVICE, ObjectKind.SECRET, ObjectKind.CONFIG, ObjectKind.NETWORK)
# A segment of the log is made with 64 MB, of which nearly all is nothing.
_SPARSE = "tar --extract --gzip --sparse --same-owner --file=- --directory="


@dataclass
class Asked:
    """A backup that is to be restored, with its images, and unlock keys by address; `found` is there at the end."""

    plan: RestorePlan
    images: tuple[Path, ...] = ()
    unlock_keys: Mapping[str, str] = field(default_factory=dict, repr=False)
    found: "RestoredBackup | None" = None


class RestoredBackup:
    """A backup that is restored on a lab's machines; `problems` and `notes` are what a reader should know."""

    def __init__(self, asked: Asked, cluster: Cluster) -> None:
        self._plan, self._cluster, self._images, self._keys = asked.plan, cluster, asked.images, asked.unlock_keys
        self._members = dict(zip(cluster.managers, asked.plan.members, strict=True))
        self.problems: list[Message] = []
        self.notes: list[Message] = []
        self.objects: list[Restored] = []
        self.traffic = Traffic({}, {})

    def run(self) -> None:
        """Restore, and look at what is there. Raises LabBroken where the lab cannot."""
        cluster, managers = self._cluster, self._cluster.managers
        stand_ins = self._give_images()
        with trace.phase("put the backup on {machines:,}", machines=managers):
            cluster.on_each(lambda machine: machine.run("systemctl stop docker.socket"), managers)
            cluster.stop_docker(managers)
            cluster.on_each(self._put, managers)
        isolate(cluster, self._members)
        with trace.phase("start the swarm of the backup"):
            cluster.start_docker(managers)
            if self._plan.locked:
                self._unlock()
            if self._plan.forced:
                self._force()
            if not self._is_led():
                self.traffic = traffic(cluster)
                return
        with trace.phase("compare what is there with the backup"):
            self._without_digests(stand_ins)
            self._compare()
        self.traffic = traffic(cluster)

    def _give_images(self) -> Sequence[StoredObject]:
        """Load the archives that were given; another image stands in for one that is missing. Returns the services."""
        services = [each for each in self._plan.objects if each.kind is ObjectKind.SERVICE]
        names = sorted({str(each.details["image"]).partition("@")[0] for each in services})
        why, missing = said("an image that the services want"), set[str]()

        def give(machine: Machine) -> None:
            for archive in self._images:
                words = ("load", "--quiet", "--input", str(archive))
                reply = machine.engine.docker(*words, why=why, timeout=LOAD_SECONDS)
                if not reply.done:
                    raise UsageProblem(said("{file} cannot be loaded: {why}", file=archive, why=reply.text))
            for name in filter(None, names):
                if not machine.engine.docker("image", "inspect", name, why=why).done:
                    machine.engine.docker("tag", WORKLOAD, name, why=why)
                    missing.add(name)

        with trace.phase("give the machines the images of the services"):
            self._cluster.on_each(give, self._cluster.managers)
        if missing:
            self.notes.append(
                said("not here, so another image runs under the name: {names:,} (--images DIR)", names=sorted(missing))
            )
        return services

    def _put(self, machine: Machine) -> None:
        """Put the state directory in the place of the lab's own."""
        packed = b64encode(_packed(self._members[machine].files)).decode()
        machine.shell.quietly(f"rm -rf {SWARM_DIR} /var/lib/docker/network; mkdir -m 700 {SWARM_DIR}")
        machine.shell.quietly(f"base64 --decode | {_SPARSE}{SWARM_DIR}", packed, timeout=COPY_SECONDS)

    def _unlock(self) -> None:
        """All at the same time: one that is unlocked answers when there is a majority."""

        def unlock(machine: Machine) -> Message:
            key = self._keys[self._members[machine].address]
            reply = machine.engine.typed("swarm unlock", stdin=f"{key}\n", why=said("the backup is locked"))
            if reply.done:
                return UNSAID
            return said("{machine} cannot be unlocked: {why}", machine=machine, why=reply.text)

        self.problems += filter(None, self._cluster.on_each(unlock, self._cluster.managers).values())

    def _force(self) -> None:
        (machine, member), *_ = self._members.items()
        address = shlex.quote(member.address)
        line = f"swarm init --force-new-cluster --advertise-addr {address}"
        reply = machine.engine.typed(line, why=said("too few managers to elect a leader"))
        if not reply.done:
            self.problems.append(said("no cluster can be forced from it: {why}", why=reply.text))

    def _is_led(self) -> bool:
        try:
            self._cluster.wait(said("the swarm has a leader"), self._somebody_leads, seconds=ELECTION_SECONDS)
        except ConditionNotMet as problem:
            require_none(self._cluster)
            self.problems.append(first_line_of(problem))
            return False
        return True

    def _somebody_leads(self) -> Answer[None]:
        """A manager names a leader; never, where every engine is inactive, locked or in error."""
        seen = views(self._cluster)
        if any(view.leader for view in seen):
            return Done(None)
        states = [swarm_state(machine.engine) for machine in self._cluster.managers]
        if all(state.state in ("inactive", "error", "locked") for state in states):
            return Never(said("{states:;}", states=[state.describe() for state in states]))
        return NotYet(said("{views:;}", views=[view.describe() for view in seen]))

    def _without_digests(self, services: Sequence[StoredObject]) -> None:
        """No image here has the digest that a service asks for, unless its archive was given."""
        for each in services:
            name, _, digest = str(each.details["image"]).partition("@")
            if digest:
                words = ("service", "update", "--detach", "--no-resolve-image", "--image", name, each.name)
                through(self._cluster).engine.docker(*words, why=said("an image without its digest"))
                self.notes.append(said("{service} runs without the digest of its image", service=each.name))

    def _compare(self) -> None:
        engine = through(self._cluster).engine
        there = {kind: set(names_of(engine, kind.value)) for kind in _LISTED}
        idle = self._idle(there[ObjectKind.SERVICE])
        for each in self._plan.objects:
            if each.kind not in _LISTED or each.is_of_engines:
                continue
            lost = each.name not in there[each.kind]
            why = idle.get(each.name, UNSAID) if each.kind is ObjectKind.SERVICE else UNSAID
            problem = str(said("lost") if lost else why)
            self.objects.append(Restored(each.kind.value, each.name, problem))
            if lost:
                self.problems.append(said("{kind} {name} did not come back", kind=each.kind.value, name=each.name))

    def _idle(self, there: Collection[str]) -> Mapping[str, Message]:
        """Why services that are `there` run no task: what is missing on these machines is no loss of the backup."""
        names = [
            each.name
            for each in self._plan.objects
            if each.kind is ObjectKind.SERVICE and each.name in there and _has_tasks(each)
        ]
        cluster, manager = self._cluster, through(self._cluster)
        running = partial(_services_run, cluster, manager, names)
        try:
            cluster.wait(said("every service runs a task"), running, seconds=RUNNING_SECONDS)
        except ConditionNotMet:
            found = what_runs(cluster, manager)
            idle = [name for name in names if not isinstance(found, Done) or not found.value.placement(name)]
            return {name: self._why_idle(manager, name) for name in idle}
        return {}

    def _why_idle(self, manager: Machine, name: str) -> Message:
        why = next(iter(task_errors(manager, name).values()), "")
        return said("runs no task here: {why}", why=why) if why else said("runs no task here")


def _services_run(cluster: Cluster, manager: Machine, names: Sequence[str]) -> Answer[list[str]]:
    """Each of these services runs a task."""
    found = what_runs(cluster, manager)
    if not isinstance(found, Done):
        return found
    left = [name for name in names if not found.value.placement(name)]
    return NotYet(said("{names:,} do not run", names=left)) if left else Done([])


def _has_tasks(service: StoredObject) -> bool:
    """Whether it should have a task at any time: no job, and not scaled down."""
    mode = service.details["mode"]
    return mode == "global" or (mode == "replicated" and service.details["replicas"] != 0)


def _packed(files: StateFiles) -> bytes:
    """A state directory as it is in the backup, packed anew: what is no part of one stays behind."""
    source, root = files.place
    packed, linked = BytesIO(), dict[str, str]()
    with tarfile.open(fileobj=packed, mode="w:gz", compresslevel=1) as target:
        for path, written, opened, size, link in _parts(source, root):
            about = tarfile.TarInfo(path)
            about.mtime, about.mode = int(written), 0o600
            if path not in files.contents:
                continue
            if link:  # to another part, wherever that lies in the archive
                linked[path] = link
                continue
            about.size = size
            with opened() as stream:
                target.addfile(about, stream)
        if linked:
            _add_linked(target, source, linked)
    return packed.getvalue()


def _add_linked(target: tarfile.TarFile, source: Archive, linked: Mapping[str, str]) -> None:
    """Add what hard links stand for, as `rsync --link-dest` makes them."""
    for member in archives.members(source):
        for path in (path for path, link in linked.items() if link == member.path and member.is_file):
            about = tarfile.TarInfo(path)
            about.size, about.mtime, about.mode = member.size, int(member.written), 0o600
            with member.open() as stream:
                target.addfile(about, stream)


def _opened(path: Path) -> BinaryIO:
    return path.open("rb")


def _parts(source: Archive, root: str) -> Iterator[tuple[str, float, Callable[[], BinaryIO], int, str]]:
    """The files of a state directory, by their paths in it; of a hard link also what it leads to."""
    if isinstance(source, Path) and source.is_dir():
        top = source / root
        for path in sorted(top.rglob("*")):
            if path.is_file() and not path.is_symlink():
                about = path.stat()
                yield str(path.relative_to(top)), about.st_mtime, partial(_opened, path), about.st_size, ""
        return
    for member in archives.members(source):
        packed = PurePosixPath(member.path)
        if (member.is_file or member.link) and packed.is_relative_to(root or "."):
            yield str(packed.relative_to(root or ".")), member.written, member.open, member.size, member.link
