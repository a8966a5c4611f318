"""Prepare a backup service for having its processes stopped."""

from swarmdrill._internal.request.backup_services.tool_files import load_tools
from swarmdrill._internal.request.stacks.resolved import Model, section


def silence_backup_service(service: Model) -> None:
    """Turn off its health check, for which Swarm would replace a stopped task, and any scheduler's labels."""
    service["healthcheck"] = {"disable": True}
    labels = section(service, "deploy", "labels")
    scheduler_labels = {tool.job_label for tool in load_tools()}
    labels.update(dict.fromkeys(scheduler_labels.intersection(labels), "false"))
