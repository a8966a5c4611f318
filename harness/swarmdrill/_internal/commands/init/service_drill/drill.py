"""Assemble the drill for the stacks' backup services from the ordinary draft, with its summary for the terminal."""

from collections.abc import Iterator, Sequence
from copy import deepcopy
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.init.databases import find_servers
from swarmdrill._internal.commands.init.draft import KEEP_COMMENT, NO_DATA, Draft
from swarmdrill._internal.commands.init.procedure import Procedure
from swarmdrill._internal.commands.init.service_drill import coverage
from swarmdrill._internal.commands.init.service_drill.coverage import Coverage, Store
from swarmdrill._internal.commands.init.service_drill.data_plan import DataPlan
from swarmdrill._internal.commands.init.service_drill.destinations import Destinations
from swarmdrill._internal.commands.init.service_drill.obstacles import (
    why_archives_are_ambiguous,
    why_no_restore,
)
from swarmdrill._internal.commands.init.service_drill.pruning import describe_shared_pruning
from swarmdrill._internal.commands.init.service_drill.steps import Steps
from swarmdrill._internal.commands.init.shares import list_shared_volumes
from swarmdrill._internal.commands.init.untested import describe_untested_services
from swarmdrill._internal.explain.script_services import find_backup_services
from swarmdrill._internal.request.backup_services.recognition import (
    BackupService,
    find_backup_job_labels,
    has_backup_labels,
)
from swarmdrill._internal.request.backup_services.schedules import warn_of_idle_schedules, why_scheduler_skips
from swarmdrill._internal.request.backup_services.tool_settings import UNREADABLE
from swarmdrill._internal.request.stacks.stack_service import list_services

_COMMENTS = {
    "lab": "Keep the lab isolated: a backup service has real credentials, and prunes.\n"
    "Give it as many nodes as production has, to test what happens when tasks run apart.",
    "data": "The drill fails if these lose data. Move what needs no backup to `exclude`.\n"
    "Add test data under `seed`, as in {service: web, run: echo test > /uploads/file}.",
    "redirect": "What the lab changes in these services, so that they write to its own destinations.",
    "keep": KEEP_COMMENT,
    "restore": "These steps are for the lab: they delete the current data. If you have a runbook, put its steps here.",
    "disasters": "To survive the loss of a machine, the restore must also rebuild the swarm and deploy the stacks.",
}


@dataclass(frozen=True)
class ServiceDrill:
    draft: Draft
    procedure: Procedure
    services: Sequence[str]
    summary: Sequence[Message]
    undecided_mounts: Sequence[str]

    @property
    def blanks(self) -> Iterator[Message]:
        """A request for each line that the user has to write, in the order of the file."""
        for step in self.procedure.sections["backup"]:
            if step.get("run", "") is None:
                yield message("fill in the command that takes one backup in {name}", name=step["service"])
        if self.undecided_mounts:
            yield message(
                "fill in those of {names:,} that hold the backups, and list the others under `data`",
                names=self.undecided_mounts,
            )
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
    destinations = Destinations(services, applications, list_shared_volumes(ordinary))
    destination_of = {each.service: destinations.add(each) for each in found}
    servers = find_servers(applications)
    stores = coverage.list_stores(applications, backups, servers, destinations.guessed_sources)
    stores = [each for each in stores if not destinations.may_hold_backups(each.mount)]
    coverages = [coverage.find_coverage(each, stores, applications, servers) for each in backups]
    # Dumps come first: another service may save them, and they restore a database more reliably than its files do.
    coverages.sort(key=lambda each: (not (each.databases or each.copies), not each.backup.settings, not each.databases))
    steps = Steps(applications)
    for each in coverages:
        destination = destination_of[each.backup.service]
        obstacle = why_no_restore(each, destination) or why_archives_are_ambiguous(each, coverages, destinations)
        steps.add(each, destination, obstacle)
    plan = DataPlan(ordinary, stores, coverages, destinations)
    sections = _adapt_sections(ordinary, destinations)
    sections["data"] = _without_empty(plan.section | {"seed": steps.seed})
    untested = list(describe_untested_services(backups))
    summary = [
        *([] if plan.checks_data else [NO_DATA]),
        *_summarize(coverages, stores),
        *warn_of_idle_schedules(backups, services),
        *coverage.describe_unused_sources(coverages),
        *describe_shared_pruning(backups, destinations),
        *plan.describe(),
        *dict.fromkeys([*destinations.notes, *steps.notes, *_missing_env_files(coverages)]),
        *untested,
    ]
    names = [each.service.name for each in backups]
    procedure = _procedure(steps, destinations, plan)
    draft = replace(ordinary, sections=sections, notes=[*ordinary.notes, *untested])
    return ServiceDrill(draft, procedure, names, summary, plan.undecided)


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


def _procedure(steps: Steps, destinations: Destinations, plan: DataPlan) -> Procedure:
    sections = {
        "client": _without_empty({"packages": sorted(destinations.client_packages)}),
        "servers": destinations.servers,
        "redirect": {name: _without_empty(each) for name, each in destinations.redirect.items()},
        "backup": steps.backup,
        "keep": [*destinations.kept.values(), *([None] if plan.undecided else [])],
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
        external, path_of = sections.setdefault("external", {}), ordinary.path_of
        remaining = [each for each in external.get("binds", ()) if path_of(each) not in destinations.replaced]
        external["binds"] = remaining + [f"{each}/" for each in destinations.replaced.values()]
    return sections


def _summarize(coverages: Sequence[Coverage], stores: Sequence[Store]) -> Iterator[Message]:
    for each in coverages:
        backup, name = each.backup, each.backup.service.name
        if backup.settings:
            yield message("Found a backup: {name} runs {tool}.", name=name, tool=backup.settings.tool.name)
        elif backup.scheduler and not why_scheduler_skips(backup.service, backup.scheduler):
            yield message("Found a backup: {tool} starts {name}.", name=name, tool=backup.scheduler.name)
        else:
            yield message("{name} looks like a backup, but swarmdrill does not know its tool.", name=name)
        saved = coverage.list_saved(each)
        if saved and backup.is_understood and not _has_hidden_host(backup):
            yield message("It saves {names:,}.", names=saved)
        elif saved:
            yield message("The draft assumes that it saves {names:,}.", names=saved)
    gaps = [message("  - {gap}", gap=each) for each in coverage.describe_gaps(coverages, stores)]
    if all(each.backup.is_understood for each in coverages):
        yield message("The backup leaves out:\n{gaps:lines}", gaps=gaps)
    else:
        yield message("As far as the stack shows, the backup leaves out:\n{gaps:lines}", gaps=gaps)
    if coverage.find_unsaved(coverages, stores):
        yield message("The drill fails for data that is left out. If it needs no backup, move it to data.exclude.")
    if servers := sorted({each.database.name for each in coverage.find_unsaved(coverages, stores) if each.database}):
        yield message("To exclude the data of {names:,}, also remove the entry in data.databases.", names=servers)


def _has_hidden_host(backup: BackupService) -> bool:
    hosts = backup.settings.read(backup.settings.tool.database_hosts) if backup.settings else []
    return any(each.text == UNREADABLE for each in hosts)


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
