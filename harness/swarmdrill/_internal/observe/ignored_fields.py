"""List the service fields that reflect a service's history and task placement, not the user's configuration."""

from swarmdrill._internal.judge.volatile import IgnoredField

# Ignored in addition to `volatile.VOLATILE_FIELDS` when a swarm is compared with its state before several disasters.
SERVICE_HISTORY_FIELDS = (
    IgnoredField("service", "Tasks", "is where tasks run, which probes and engines tell"),
    IgnoredField("service", "PreviousSpec", "is what a service was before: only a rollback asks for it"),
    IgnoredField("service", "Spec.TaskTemplate.ForceUpdate", "counts the forced restarts of all tasks"),
    IgnoredField("service", "JobStatus", "is how far a job has come"),
)
