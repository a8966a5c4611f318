"""Find what would keep a drill from testing its procedure, without a lab: missing files, and databases
whose data is excluded.

Only what cannot work is a problem. Whatever a step might still put right is a warning.
"""

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import PurePosixPath

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.explain.scripts import to_code
from swarmdrill._internal.pipeline.proof_rule import read_proof_rule
from swarmdrill._internal.preflight.needed_files import NeededFile, find_uncarried_files
from swarmdrill._internal.request.carried_files import carried_path, find_carried_file
from swarmdrill._internal.request.databases import DatabaseEntry
from swarmdrill._internal.request.declared import DeclaredData, Mount
from swarmdrill._internal.request.drill_file import LoadedDrill, Step
from swarmdrill._internal.request.stacks.resolved import KeyPath

_DATA_DIRECTORY = re.compile(
    r"/var/lib/(postgresql(/data)?|mysql)|/data/db|/bitnami/(postgresql|mysql|mariadb|mongodb)"
)
_PROGRAM_CALL = re.compile(r"\./(?P<file>[\w./+-]+)( [^|&;\n]*)?")
_REDIS_DIRECTORY = re.compile(r"/data|/bitnami/(redis|valkey)/data")


@dataclass(frozen=True)
class Flaw:
    text: Message
    is_certain: bool = False


def find_missing_files(drill: LoadedDrill, steps_by_key: Mapping[KeyPath, Sequence[Step]]) -> Iterator[Flaw]:
    """Yield each file of the project that a step on a machine needs, and that `carry` lacks."""
    spec = drill.spec
    commands = [step.run for steps in steps_by_key.values() for step in steps if not step.service]
    certain = _find_missing_program(drill)
    needed_files = [NeededFile(certain, named_by="")] if certain else []
    named_files = find_uncarried_files(commands, drill.carried, drill.directory)
    needed_files += [file for file in named_files if file.entry != certain]
    for needed in needed_files:
        text = message("A step names {file}, which the machines will not have. Add it to `carry`.", file=needed.entry)
        if needed.may_be_output:
            text = message(
                "The steps name {file}, which the machines will not have. Unless a step creates it, add it to `carry`.",
                file=needed.entry,
            )
        elif needed.named_by:
            text = message(
                "{script} names {file}, which the machines will not have. Add it to `carry`.",
                script=needed.named_by,
                file=needed.entry,
            )
        located = drill.file.error_at(("carry" if spec.carry else "deploy" if spec.deploy else "backup",), text)
        yield Flaw(located.message, is_certain=needed.entry == certain)


def _find_missing_program(drill: LoadedDrill) -> str:
    """Return the project's file that is the program of the very first step, if `carry` lacks it."""
    spec = drill.spec
    earlier_steps = (*spec.provision, *spec.prepare, *spec.data.seed, *spec.data.change, *spec.data.traffic)
    if not spec.backup or spec.deploy or not all(step.service for step in earlier_steps):  # they may create it
        return ""
    step = spec.backup[0]
    call = _PROGRAM_CALL.fullmatch(to_code(step.run).strip())
    if not call or step.service or step.allow_failure:
        return ""
    entry = os.path.normpath(call["file"])
    is_in_project = carried_path(entry) == entry and os.path.isfile(drill.resolve_path(entry))  # noqa: PTH113
    return entry if is_in_project and not find_carried_file(entry, drill.carried) else ""


def list_writable_mounts(service: str, declared: DeclaredData) -> list[Mount]:
    mounts = (each for each in declared.mounts if each.service in declared.resolve_services(service))
    return [each for each in mounts if not each.read_only and not each.unsupported_reason]


def find_excluded_databases(declared: DeclaredData) -> Iterator[Flaw]:
    """Yield each listed database whose data is in an excluded store. A drill can never prove that store."""
    rule, excluded = read_proof_rule(declared), declared.resolve_stores(*declared.data.exclude)
    for number, entry in enumerate(declared.data.databases):
        mounts = list_writable_mounts(entry.service, declared)
        holders = [each for each in mounts if holds_database(each, entry, declared)]
        are_all_excluded = all(each.name in excluded for each in mounts)
        stores = [each.name for each in (holders or mounts) if each.name in excluded]
        if stores and (holders or are_all_excluded):
            text = message(
                "{service} is a listed database, but data.exclude lists {stores:,}. If the database needs no backup, "
                "remove it from data.databases. Otherwise remove the exclusion.",
                service=entry.service,
                stores=stores,
            )
            is_accepted = not rule.accepted.isdisjoint({*stores, *declared.resolve_services(entry.service)})
            is_certain = bool(holders) and are_all_excluded and not is_accepted
            yield Flaw(declared.drill.file.error_at(("data", "databases", number), text).message, is_certain)


def find_kept_databases(declared: DeclaredData) -> Iterator[Flaw]:
    """Yield each listed database whose data is in a volume under `keep`, which no disaster of the data destroys."""
    accepted = read_proof_rule(declared).accepted
    for number, entry in enumerate(declared.data.databases):
        mounts = list_writable_mounts(entry.service, declared)
        holders = {mount.name for mount in mounts if holds_database(mount, entry, declared)}
        if stores := sorted(holders & declared.kept_volumes):
            text = message(
                "{service} is a listed database, but `keep` lists {stores:,}, which holds its data. A backup there is "
                "lost together with the database. Write it to another volume or directory.",
                service=entry.service,
                stores=stores,
            )
            is_certain = accepted.isdisjoint({*stores, *declared.resolve_services(entry.service)})
            yield Flaw(declared.drill.file.error_at(("data", "databases", number), text).message, is_certain)


def holds_database(mount: Mount, entry: DatabaseEntry, declared: DeclaredData) -> bool:
    """Return whether a mount of the database's service is where its image normally keeps the data."""
    if entry.sqlite:
        return PurePosixPath(entry.sqlite).is_relative_to(mount.target)
    is_redis = re.search("redis|valkey", declared.images[mount.service])
    return bool((_REDIS_DIRECTORY if is_redis else _DATA_DIRECTORY).fullmatch(mount.target))
