"""Assemble the drill for the stacks' backup services from the ordinary draft, with its summary for the terminal."""

from collections.abc import Callable, Iterator, Sequence
from copy import deepcopy
from dataclasses import dataclass, replace
from pathlib import Path, PurePosixPath
from typing import Any

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.certify.scaffold.draft import Draft
from swarmdrill._internal.commands.certify.scaffold.procedure import Procedure
from swarmdrill._internal.commands.certify.scaffold.service_drill import coverage
from swarmdrill._internal.commands.certify.scaffold.service_drill.coverage import Coverage, Store
from swarmdrill._internal.commands.certify.scaffold.service_drill.destinations import Destinations
from swarmdrill._internal.commands.certify.scaffold.service_drill.pruning import describe_shared_pruning
from swarmdrill._internal.commands.certify.scaffold.service_drill.steps import Steps
from swarmdrill._internal.pipeline.backup_services.recognition import (
    find_backup_job_labels,
    find_backup_services,
    has_backup_labels,
)
from swarmdrill._internal.pipeline.request.variables import interpolate
from swarmdrill._internal.pipeline.stacks import binds
from swarmdrill._internal.pipeline.stacks.stack_service import list_services

_COMMENTS = {
    "lab": "Keep the lab isolated: a backup service has real credentials, and prunes.\n"
    "Give it as many nodes as production has, to test what happens when tasks run apart.",
    "data": "The drill fails if these lose data. Move what needs no backup to `exclude`.\n"
    "Add test data under `seed`, as in {service: web, run: echo test > /uploads/file}.",
    "redirect": "What the lab changes in these services, so that they write to its own destinations.",
    "keep": "The backup's destination. No disaster destroys it.",
    "restore": "These steps are for the lab: they delete the current data. If you have a runbook, put its steps here.",
    "disasters": "To survive the loss of a machine, the restore must also rebuild the swarm and deploy the stacks.",
}


@dataclass(frozen=True)
class ServiceDrill:
    draft: Draft
    procedure: Procedure
    services: Sequence[str]
    summary: Sequence[Message]

    @property
    def blanks(self) -> Iterator[Message]:
        """A request for each command that the user has to write, in the order of the file."""
        for step in self.procedure.sections["backup"]:
            if step.get("run", "") is None:
                yield message("fill in the command that takes one backup in {name}", name=step["service"])
        for step in self.procedure.sections["restore"]:
            if step["run"] is None:
                yield message("fill in the command that restores the newest backup in {name}", name=step["service"])


def draft_service_drill(ordinary: Draft) -> ServiceDrill | None:
    """Return a drill for the backup services in the stacks of the `ordinary` draft; None if they have none."""
    services = list_services(ordinary.stacks)
    found = find_backup_services(services)
    backups = [each for each in found if not each.is_maintenance]
    if not backups:
        return None
    applications = [each for each in services if all(each is not backup.service for backup in found)]
    destinations = Destinations(services, applications)
    destination_of = {each.service: destinations.add(each) for each in found}
    databases = [each for each in applications if each.name in ordinary.sections["data"].get("databases", ())]
    stores = coverage.list_stores(applications, backups, databases)
    stores = [each for each in stores if not destinations.holds(each.mount.path)]
    coverages = [coverage.find_coverage(each, stores, applications) for each in backups]
    # Dumps come first: another service may save them, and they restore a database more reliably than its files do.
    coverages.sort(key=lambda each: (not (each.databases or each.copies), not each.backup.settings, not each.databases))
    steps = Steps(applications)
    for each in coverages:
        steps.add(each, destination_of[each.backup.service])
    sections = _adapt_sections(ordinary, destinations)
    data = _data_section(ordinary, stores, coverages, destinations) | {"seed": steps.seed}
    sections["data"] = _without_empty(data)
    notes = dict.fromkeys([*destinations.notes, *steps.notes, *_missing_env_files(coverages)])
    risks = [*coverage.describe_unused_sources(coverages), *describe_shared_pruning(backups, destinations)]
    summary = [*_summarize(coverages, stores), *risks, *notes]
    names = [each.service.name for each in backups]
    return ServiceDrill(replace(ordinary, sections=sections), _procedure(steps, destinations), names, summary)


def describe_backup_labels(draft: Draft) -> Iterator[Message]:
    """Name the services that ask for a backup, for stacks that have no backup service."""
    services = list_services(draft.stacks)
    for service in services:
        for label in find_backup_job_labels(service):
            yield message(
                "{name} schedules a backup in its label {label}. To test it, make that command the drill's "
                "`backup` step, with `service:` for its container, and write the `restore`.",
                name=service.name,
                label=label,
            )
    if names := [each.name for each in services if has_backup_labels(each)]:
        yield message(
            "The labels of {names:,} ask another service for a backup. To test that backup, name its stack too, "
            "or give its commands as --backup and --restore.",
            names=names,
        )


def _procedure(steps: Steps, destinations: Destinations) -> Procedure:
    sections = {
        "client": _without_empty({"packages": sorted(destinations.client_packages)}),
        "servers": destinations.servers,
        "redirect": {name: _without_empty(each) for name, each in destinations.redirect.items()},
        "backup": steps.backup,
        "keep": list(destinations.kept.values()),
        "restore": steps.restore,
        "disasters": ["volumes-lost"],
    }
    return Procedure(sections, _COMMENTS)


def _adapt_sections(ordinary: Draft, destinations: Destinations) -> dict[str, Any]:
    sections = deepcopy(ordinary.sections)
    # With spare nodes, chance would decide whether the backup runs beside the data. The summary names that risk.
    lab = ordinary.smallest_lab or sections["lab"]
    sections["lab"] = lab | _without_empty({"packages": sorted(destinations.node_packages)})
    if destinations.replaced:
        external, path_of = sections.setdefault("external", {}), _bind_resolver(ordinary)
        remaining = [each for each in external.get("binds", ()) if path_of(each) not in destinations.replaced]
        external["binds"] = remaining + [f"{each}/" for each in destinations.replaced.values()]
    return sections


def _data_section(
    ordinary: Draft, stores: Sequence[Store], coverages: Sequence[Coverage], destinations: Destinations
) -> dict[str, Any]:
    """List all data, also what the backup leaves out. Exclude configuration, and the tools' own caches."""
    data, path_of = ordinary.sections["data"], _bind_resolver(ordinary)
    dumped = {database for each in coverages for database in (*each.databases, *each.hooked_databases)}
    services = list_services(ordinary.stacks)
    mounts = [mount for each in services if not each.is_on_demand for mount in each.mounts]
    volumes = {each.volume: each.path for each in mounts if each.volume and not each.is_remote}
    bind_entries = [each.rstrip("/") for each in ordinary.sections.get("external", {}).get("binds", ())]
    bound = {each.path for each in mounts if not each.volume}
    paths = {entry: path_of(entry) for entry in bind_entries if path_of(entry) in bound}
    listed = {each.mount.path for each in stores if each.database not in dumped}  # a dump gives a database new files
    copied = {copy.store.mount.path for each in coverages for copy in each.copies}
    # As in the ordinary draft, a path that a node may have is not emptied, unless the backup is there to restore it.
    safe_to_empty = copied | {*map(path_of, data.get("binds", ()))}
    safe_to_empty |= {each for each in listed if each.parent.is_relative_to(Path.cwd())}

    def needs_no_backup(path: PurePosixPath) -> bool:
        overlaps = (each.mount.path.is_relative_to(path) or path.is_relative_to(each.mount.path) for each in stores)
        return not destinations.holds(path) and not any(overlaps)

    return {
        "volumes": sorted(name for name, path in volumes.items() if path in listed),
        "binds": [entry for entry, path in paths.items() if path in listed & safe_to_empty],
        "databases": _databases(data.get("databases", ()), coverages),
        "exclude": [entry for entry, path in (volumes | paths).items() if needs_no_backup(path)] + _caches(coverages),
    }


def _caches(coverages: Sequence[Coverage]) -> list[str]:
    """Return the anonymous volumes of the tools' images."""
    return [
        f"{settings.service.name}:{path}"
        for settings in filter(None, (each.backup.settings for each in coverages))
        for path in settings.tool.caches
        if not settings.service.mount_at(PurePosixPath(path))
    ]


def _databases(recognised: Sequence[Any], coverages: Sequence[Coverage]) -> list[Any]:
    backups = [each.backup.service.name for each in coverages]
    entries = [each for each in recognised if (each if isinstance(each, str) else each["service"]) not in backups]
    dumped = dict.fromkeys(database.name for each in coverages for database in each.databases)
    return entries + [each for each in dumped if each not in entries]


def _bind_resolver(draft: Draft) -> Callable[[str], PurePosixPath]:
    variables = {name: value for stack in draft.stacks.values() for name, value in stack.variables.items()}
    return lambda entry: PurePosixPath(binds.entry_to_path(interpolate(entry, variables), Path()))


def _summarize(coverages: Sequence[Coverage], stores: Sequence[Store]) -> Iterator[Message]:
    for each in coverages:
        backup, name = each.backup, each.backup.service.name
        if backup.settings:
            yield message("Found a backup: {name} runs {tool}.", name=name, tool=backup.settings.tool.name)
            saved = coverage.list_saved(each)
            if saved and backup.is_understood:
                yield message("It saves {names:,}.", names=saved)
        elif backup.scheduler:
            yield message("Found a backup: {tool} starts {name}.", name=name, tool=backup.scheduler.name)
        else:
            yield message("{name} looks like a backup, but swarmdrill does not know its tool.", name=name)
    gaps = [message("  - {gap}", gap=each) for each in coverage.describe_gaps(coverages, stores)]
    if all(each.backup.is_understood for each in coverages):
        yield message("The backup leaves out:\n{gaps:lines}", gaps=gaps)
    else:
        yield message("As far as the stack shows, the backup leaves out:\n{gaps:lines}", gaps=gaps)
    if coverage.find_unsaved(coverages, stores):
        yield message("The drill fails for data that is left out. If it needs no backup, move it to data.exclude.")


def _missing_env_files(coverages: Sequence[Coverage]) -> Iterator[Message]:
    for service in (each.backup.service for each in coverages):
        files = [Path(each) for each in service.model.get("env_file") or ()]
        if missing := [each.name for each in files if not each.is_file()]:
            yield message(
                "The settings of {name} are incomplete without {files:,}, so the draft may be wrong.",
                name=service.name,
                files=missing,
            )


def _without_empty(mapping: dict[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in mapping.items() if value}
