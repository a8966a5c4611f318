"""Find the backups that never start. No drill shows that, because it starts each backup itself."""

from collections.abc import Iterator, Sequence

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.request.backup_services.recognition import BackupService
from swarmdrill._internal.request.backup_services.tool_files import Tool
from swarmdrill._internal.request.stacks import placement
from swarmdrill._internal.request.stacks.resolved import section
from swarmdrill._internal.request.stacks.stack_service import StackService


def warn_of_idle_schedules(backups: Sequence[BackupService], services: Sequence[StackService]) -> Iterator[Message]:
    for backup in backups:
        name, scheduler = backup.service.name, backup.scheduler
        if not scheduler:
            if _lacks_own_schedule(backup):
                yield message("{name} has no schedule. Check that something else starts it regularly.", name=name)
        elif reason := why_scheduler_skips(backup.service, scheduler):
            yield reason
        elif not any(scheduler.images.search(each.image) and not each.is_on_demand for each in services):
            yield message("{name} needs {tool}, which these stacks do not run.", name=name, tool=scheduler.name)


def why_scheduler_skips(service: StackService, scheduler: Tool) -> Message | None:
    """Return why the scheduler never starts a service. It reads the service's labels, and not its containers'."""
    required = filter(None, (scheduler.job_label, scheduler.schedule_label))
    if missing := [each for each in required if not service.deploy_labels.get(each)]:
        return message(
            "{tool} never starts {name}, because deploy.labels lacks {labels:,}. The drill cannot show this.",
            tool=scheduler.name,
            name=service.name,
            labels=missing,
        )
    return None


def _lacks_own_schedule(backup: BackupService) -> bool:
    model, settings = backup.service.model, backup.settings
    if str(section(model, "deploy").get("mode")).endswith("-job") or not placement.required_node_count(model):
        return True
    has_restart_delay = backup.service.is_on_demand
    return bool(settings and settings.read(settings.tool.unscheduled)) and not has_restart_delay
