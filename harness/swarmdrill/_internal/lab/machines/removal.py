"""Remove labs: this process's own, those of dead processes, and those that the user names."""

import os
import shlex
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from swarmdrill._internal.base import locations, locks, trace
from swarmdrill._internal.base.directories import remove_if_owned
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.locks import LockPurpose
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.host import orphan_processes
from swarmdrill._internal.host.host import Host
from swarmdrill._internal.host.orphan_processes import terminate_marked_processes
from swarmdrill._internal.lab.machines import hosts, ownership, registry, vagrant
from swarmdrill._internal.lab.machines.build import sandbox
from swarmdrill._internal.lab.machines.lab import Lab, labs_dir, list_labs
from swarmdrill._internal.lab.machines.provider import Label
from swarmdrill._internal.lab.machines.registry import running_providers

LOCK_SECONDS = 120


@dataclass(frozen=True)
class SkippedLab:
    """A lab left in place, because its ownership is unverified or its provider unreachable."""

    lab: str  # its id; empty if the resources' labels have none
    directory: str
    resources: tuple[str, ...]  # the names of its containers or VMs, networks and volumes
    reason: str
    remedy: str = message("Remove the directory by hand if nobody needs it.")  # shown if there are no `resources`

    def describe(self) -> str:
        where = message("lab {lab!r} in {directory!r}", lab=self.lab, directory=self.directory)
        if not self.resources:
            return message(
                "not removed: {where}: {reason}. {remedy}", where=where, reason=self.reason, remedy=self.remedy
            )
        if not self.lab:
            return message(
                "not removed: {things} in {directory!r}: it has no lab ID. Remove it by hand if nobody needs it.",
                things=", ".join(self.resources),
                directory=self.directory,
            )
        command = shlex.join(["swarmdrill", "clean", f"--lab={self.lab}"])
        return message(
            "not removed: {things:,} of {where}: {reason}. To remove them without deleting any directory, run "
            "{command}.",
            things=self.resources,
            where=where,
            reason=self.reason,
            command=command,
        )


@dataclass(frozen=True)
class LabInventory:
    labs: tuple[Lab, ...]  # those whose directory is verified as this user's lab
    unverified: tuple[SkippedLab, ...]


def destroy_and_remove(lab: Lab, clock: Clock) -> None:
    """Remove the lab, running `vagrant destroy` first if it is registered in a shared Vagrant home."""
    with trace.phase("take the lab down"):
        if lab.plan_file.exists() and lab.vagrant_data_directory.exists() and vagrant.uses_shared_home(lab):
            try:
                vagrant.destroy(lab, clock)
            except LabBroken as problem:
                note = message("{problem}\nremoving the machines without Vagrant", problem=problem)
                trace.observe(message("vagrant destroy"), note)
        remove_without_vagrant(lab)


def remove_without_vagrant(lab: Lab) -> None:
    """Remove a locked lab without Vagrant. This also works on a partly created or dead lab.

    Raises LabBroken, and touches nothing, if its ownership cannot be verified or its provider is unreachable.
    """
    require_ownership(lab)
    if reason := unreachable_reason(lab):  # deleting the directory would orphan the lab's machines
        raise LabBroken(message("lab '{lab}' was not removed: {reason}", lab=lab.id, reason=reason))
    if lab.has_process_token:  # the lab's processes carry this token in their environment
        terminate_marked_processes(lab.process_token())
    for provider in running_providers(hosts.candidate_hosts(lab)):
        provider.remove_lab(lab.id, str(lab.directory))
    lab.remove_directory()


def unreachable_reason(lab: Lab) -> Message:
    """Return why the lab's provider is unreachable. Empty if it answers, or if the lab has no known provider yet."""
    try:
        provider = registry.provider_of_lab(lab)
    except UsageProblem:
        return NO_MESSAGE
    if provider.answers():
        return NO_MESSAGE
    return message("{service} does not answer, so the lab's nodes may still exist", service=provider.service)


def require_ownership(lab: Lab) -> None:
    """Raise LabBroken unless the directory is verified as this user's lab. Call this before locking the lab."""
    if reason := ownership.find_ownership_problem(lab.id, str(lab.directory)):
        raise LabBroken(message("lab '{lab}' was not removed: {reason}", lab=lab.id, reason=reason))


def discover_labs(host: Host) -> LabInventory:
    """Find all labs on the known hosts, from the providers' labels and this checkout's directories."""
    # The names of each lab's resources, by lab id and directory.
    resources: dict[tuple[str, str], list[str]] = {(lab.id, str(lab.directory)): [] for lab in list_labs()}
    labs: dict[str, Lab] = {}
    skipped: list[SkippedLab] = []
    for label in _list_labels(host):  # one per container, VM, network or volume: its lab's id and directory
        # `exclusion_reason` says why a resource is not part of the lab on its label. If that lab is this user's, skip
        # just this resource. Otherwise the next loop skips the whole lab.
        if label.exclusion_reason and not ownership.find_ownership_problem(label.lab, label.directory):
            exclusion = str(label.exclusion_reason)
            skipped.append(SkippedLab(label.lab, label.directory, resources=(label.resource_name,), reason=exclusion))
        else:
            resources.setdefault((label.lab, label.directory), []).append(label.resource_name)
    for (lab_id, directory), names in resources.items():
        if reason := ownership.find_ownership_problem(lab_id, directory):
            skipped.append(SkippedLab(lab_id, directory, tuple(names), reason))
        else:
            labs[directory] = Lab(Path(directory))
    return LabInventory(tuple(labs.values()), tuple(skipped))


def _list_labels(host: Host) -> list[Label]:
    return [label for provider in running_providers(hosts.known_hosts(host)) for label in provider.labels()]


def remove_dead_labs(host: Host) -> tuple[SkippedLab, ...]:
    """Remove the labs that dead processes left on all known hosts: those that are neither in use nor kept.

    Waits for any lab that another checkout is removing. Returns the unverified and unreachable labs, which are left
    alone and should be reported to the user.
    """
    with removal_lock():
        inventory = discover_labs(host)
        skipped = list(inventory.unverified)
        for lab in inventory.labs:
            if lab.is_kept or lab.in_use():  # a kept lab is meant to outlive its process
                continue
            if reason := unreachable_reason(lab):
                remedy = message("It will be removed once that service is back.")
                skipped.append(SkippedLab(lab.id, str(lab.directory), resources=(), reason=str(reason), remedy=remedy))
                continue
            with suppress(UsageProblem), lab.lock(LockPurpose.REMOVAL):  # raises if another process has locked it
                if not lab.is_kept:  # check again: its process may have marked it as kept just before it exited
                    with trace.phase("remove the leftovers of lab '{lab}'", lab=lab.directory.name):
                        remove_without_vagrant(lab)
        _remove_stale_locks()
    for lab in inventory.labs:
        if lab.being_removed():
            locks.wait_for_removal(message("lab '{lab}' is removed", lab=lab.directory.name), lab.being_removed)
        _remove_call_records(lab)
    sandbox.remove_interrupted_builds()
    return tuple(skipped)


def _remove_stale_locks() -> None:
    """Remove the lock files of processes that were killed before their labs had a directory, as during a build."""
    for file in labs_dir().glob("*.lock"):
        lab = Lab(file.with_suffix(""))
        with suppress(OSError, UsageProblem):  # it has gone meanwhile, or a living process holds it
            is_own = file.is_file() and not file.is_symlink() and file.stat().st_uid == os.geteuid()
            if is_own and not lab.directory.exists() and file.read_bytes().isdigit():  # a lock file holds a PID
                with lab.lock(LockPurpose.REMOVAL):
                    pass  # releasing the lock deletes its file, as the lab has no directory


def _remove_call_records(lab: Lab) -> None:
    """Remove the records of Docker calls (a directory per PID) that dead processes left. They may contain tokens."""
    with suppress(OSError):
        if lab.socket_directory.lstat().st_uid != os.geteuid() or lab.socket_directory.is_symlink():
            return
        for process_directory in lab.socket_directory.iterdir():
            if process_directory.name.isdigit() and not (orphan_processes.PROC / process_directory.name).exists():
                remove_if_owned(process_directory)


def _is_kept_or_unreadable(lab: Lab) -> bool:
    try:
        return lab.is_kept
    except PermissionError:
        return True


def remove_labelled_resources(lab_id: str, host: Host, *, include_kept_by_others: bool = False) -> None:
    """Remove all resources labelled with the lab's id, even if their labels point to different lab directories.

    No directory is deleted. Raises UsageProblem if there are no resources, if the lab is in use, or if another checkout
    keeps it and `include_kept_by_others` is false.
    """
    directories = {label.directory for label in _list_labels(host) if lab_id and label.lab == lab_id}
    if not directories:
        raise UsageProblem(message("no resources are labelled with lab '{lab}'", lab=lab_id))
    with ExitStack() as held_locks:
        for directory in directories:
            lab = Lab(Path(directory))
            if lab.in_use():
                problem = message("lab '{lab}' is in use: wait for it, or end the process that uses it", lab=lab_id)
                raise UsageProblem(problem)
            is_kept_by_others = _is_kept_or_unreadable(lab) and lab.directory.parent != labs_dir()
            if is_kept_by_others and not include_kept_by_others:
                problem = message("{directory} is a kept lab; add `--everybody` to remove it", directory=lab.directory)
                raise UsageProblem(problem)
            if ownership.find_ownership_problem(lab_id, str(lab.directory)):
                continue  # never create a lock file next to an unverified directory
            held_locks.enter_context(lab.lock(LockPurpose.REMOVAL))
        with trace.phase("remove the resources labelled with lab '{lab}'", lab=lab_id):
            for provider in running_providers(hosts.known_hosts(host)):
                if any(label.lab == lab_id for label in provider.labels()):
                    provider.remove_lab(lab_id, None)  # None: whichever directory the labels name


@contextmanager
def removal_lock() -> Iterator[None]:
    with locks.wait_for_lock(locations.state_directory(), message("other lab removals finish"), timeout=LOCK_SECONDS):
        yield
