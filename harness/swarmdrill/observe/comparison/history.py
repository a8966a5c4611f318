"""What a state has beside what users set: where tasks run, and what a service was before."""

from swarmdrill.judge.volatile import Field

# Used beside `volatile.VOLATILE` to compare a swarm with its state several disasters ago.
OF_SERVICES = (
    Field("service", "Tasks", "is where tasks run, which probes and engines tell"),
    Field("service", "PreviousSpec", "is what a service was before: only a rollback asks for it"),
    Field("service", "Spec.TaskTemplate.ForceUpdate", "counts how often all tasks were made anew on demand"),
    Field("service", "JobStatus", "is how far a job has come"),
)
