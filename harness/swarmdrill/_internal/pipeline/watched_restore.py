"""Run the user's restore under a watch, which reads the data before the application can change it."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass

from swarmdrill._internal.data.handover.watch import RestoreWatch, watching_restore
from swarmdrill._internal.data.tracker import DataTracker
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.pipeline.backup_opens import watching_backup_opens
from swarmdrill._internal.pipeline.context import DrillContext


@dataclass(frozen=True)
class WatchedRestore:
    context: DrillContext
    watch: RestoreWatch | None = None  # None if the drill has no data to read

    @property
    def pauses(self) -> list[tuple[float, float]]:
        return self.watch.pauses if self.watch else []

    def run_steps(self) -> tuple[StepRun, ...]:
        runs = self._run_procedure()
        self.context.probe_deployment.reload_image(self.context.cluster)
        return runs

    def _run_procedure(self) -> tuple[StepRun, ...]:
        context, runner = self.context, self.context.step_runner
        if not self.watch:
            return context.procedure.restore(context.roles)
        before, runner.after_step = runner.after_step, self.watch.read_between_steps
        try:
            runs = context.procedure.restore(context.roles)
        finally:
            runner.after_step = before
        self.watch.end_steps()
        return runs


@contextmanager
def watched_restore(context: DrillContext, trackers: Sequence[DataTracker]) -> Iterator[WatchedRestore]:
    """Give the `trackers` the readings of one restore. The block includes its checks, since tasks start late."""
    context.probe_deployment.remove(context.cluster)
    reader = trackers[0].create_restore_reader(context.roles)
    if reader is None:
        yield WatchedRestore(context)
        return
    sees_steps = context.request.python_procedure is None
    machines = context.roles.all_machines
    with watching_backup_opens(context), watching_restore(reader, machines, sees_steps=sees_steps) as watch:
        for each in trackers:
            each.follow(watch)
        yield WatchedRestore(context, watch)
