"""Run a drill so that its lab can be used again, and repeat its restore or all of it after an edit."""

import shlex
from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import replace

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken, UsageProblem
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message, summarize_error
from swarmdrill._internal.base.programs import ClientFailed
from swarmdrill._internal.commands.certify.retry.edits import Inputs
from swarmdrill._internal.commands.certify.retry.saved_disaster import SavedDisaster
from swarmdrill._internal.commands.certify.retry.saved_machines import SavedMachine
from swarmdrill._internal.commands.certify.run import CausedDisaster, run_drill, run_restore_again
from swarmdrill._internal.execution.file_transfer import send_files
from swarmdrill._internal.execution.images.exports import discard_exported_images, list_host_images
from swarmdrill._internal.execution.steps import PROCEDURE_DIRECTORY
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError
from swarmdrill._internal.lab.swarm.reset import reset
from swarmdrill._internal.pipeline.context import DrillContext, DrillRequest
from swarmdrill._internal.pipeline.outcome import DrillOutcome
from swarmdrill._internal.request.disaster_traits import LostMachines, traits_of
from swarmdrill._internal.request.drill_file import DisasterName
from swarmdrill._internal.request.stacks.images import name_on_host

_LAB_ERRORS = (ConditionNotMet, DaemonError, LabBroken)


class Attempts:
    """The attempts at one disaster in one lab. A retry that cannot apply raises UsageProblem, which says why."""

    _inputs: Inputs  # of the latest deployment
    _context: DrillContext
    _saved_images: Mapping[str, str]  # the versions that the saved lab has

    def __init__(self, disaster: DisasterName, cluster: Cluster, client: Machine) -> None:
        self.disaster, self.cluster, self._client = disaster, cluster, client
        self._keeps_machines = traits_of(disaster).machines is LostMachines.NONE
        # Each holds the saved state, or the reason for which there is none.
        self._lab: Mapping[str, SavedMachine] | Message = message("the lab was never ready")
        self._after_disaster: SavedDisaster | Message = NO_MESSAGE

    @property
    def why_no_new_start(self) -> Message:
        """The reason why `start_again` is unavailable; empty if it is available."""
        if not self._keeps_machines:
            return message("{disaster} replaces machines", disaster=self.disaster.value)
        return self._lab if isinstance(self._lab, Message) else NO_MESSAGE

    @property
    def why_no_new_restore(self) -> Message:
        """The reason why `restore_again` is unavailable; empty if it is available."""
        if not self._keeps_machines:
            return self.why_no_new_start
        return self._after_disaster if isinstance(self._after_disaster, Message) else NO_MESSAGE

    def run(self, request: DrillRequest, loaded_images: Collection[str] = ()) -> DrillOutcome:
        """Run the drill on the empty lab. Raises UsageProblem, as `run_drill` does."""
        self._inputs = self._read_inputs(request)
        self._after_disaster = message("the drill ended before its restore")
        return run_drill(
            request,
            self.disaster,
            self.cluster,
            self._client,
            loaded_images=loaded_images,
            on_lab_ready=self._save_lab,
            on_disaster=self._save_disaster,
        )

    def restore_again(self, request: DrillRequest) -> DrillOutcome:
        """Repeat the disaster, and run the restore of `request` on the same backup."""
        saved = self._after_disaster
        if isinstance(saved, Message):
            raise UsageProblem(self.why_no_new_restore)
        request = replace(request, drill=request.drill.for_disaster(self.disaster))
        inputs = self._read_edited_inputs(request)
        if edits := inputs.list_edits_before_restore(self._inputs):
            text = message("A restore alone would not test your edit of {names:,}. Start again instead.", names=edits)
            raise UsageProblem(text)
        try:
            caused = saved.repeat(request)
            self._carry_edited_files(inputs)
        except _LAB_ERRORS as problem:
            self._after_disaster = _describe_failed_undo(problem)
            raise UsageProblem(self._after_disaster) from None
        outcome = run_restore_again(caused)
        if edited := inputs.list_edited_carried_files(self._inputs):
            text = message(
                "This retry used the old backup, and any copies that the setup had installed. If those depend on "
                "{names:,}, choose s to start again.",
                names=edited,
            )
            return replace(outcome, remarks=(text, *outcome.remarks))
        return outcome

    def start_again(self, request: DrillRequest) -> DrillOutcome:
        """Reset the lab, and run the drill of `request` from its deployment."""
        saved = self._lab
        if isinstance(saved, Message):
            raise UsageProblem(self.why_no_new_start)
        request = replace(request, drill=request.drill.for_disaster(self.disaster))
        inputs = self._read_edited_inputs(request)
        try:
            has_images = self._reset(saved)
        except _LAB_ERRORS as problem:
            self._lab = self._after_disaster = _describe_failed_undo(problem)
            raise UsageProblem(self._lab) from None
        discard_exported_images(self.cluster.lab)
        unchanged = [name for name, version in inputs.images.items() if self._saved_images.get(name) == version]
        return self.run(request, unchanged if has_images else ())

    def _reset(self, saved: Mapping[str, SavedMachine]) -> bool:
        """Return the machines to their state before the first step. Return whether they still have every image."""

        def clear(machine: Machine) -> None:
            saved[machine.name].end_new_processes()
            # Docker must restart with its original settings. The tasks may still write, so another pass follows.
            saved[machine.name].rewind_files(must_succeed=False)

        def finish(machine: Machine) -> bool:
            saved[machine.name].rewind_files()
            machine.shell.quietly(f"rm -rf {PROCEDURE_DIRECTORY}")
            return saved[machine.name].remove_new_images()

        machines = self._context.roles.all_machines
        with trace.phase("undo the last attempt"):
            self._context.data_tracker.databases.stop_writers(self.cluster)
            self.cluster.on_each(clear, machines)
            reset(self.cluster, keep_images=True)
            return all(self.cluster.on_each(finish, machines).values())

    def _save_lab(self, context: DrillContext) -> None:
        if not self._keeps_machines:
            return
        self._context, self._saved_images = context, self._inputs.images
        try:
            with trace.step("save the lab for a retry"):
                self._lab = self.cluster.on_each(
                    lambda each: SavedMachine("lab", each, context), context.roles.all_machines
                )
        except _LAB_ERRORS as problem:  # the drill itself does not need it
            self._lab = _describe_failed_save(problem)

    def _save_disaster(self, caused: CausedDisaster) -> None:
        if not traits_of(self.disaster).is_repeatable:
            self._after_disaster = message("{disaster} needs the intact system", disaster=self.disaster.value)
        elif caused.deployment.context.spec.procedure:
            self._after_disaster = message("a Python procedure has one object for its backup and its restore")
        else:
            try:
                with trace.phase("save the lab for a retry"):
                    self._after_disaster = SavedDisaster(caused)
            except _LAB_ERRORS as problem:
                self._after_disaster = _describe_failed_save(problem)

    def _read_inputs(self, request: DrillRequest) -> Inputs:
        host = registry.provider_of_lab(self.cluster.lab).host
        image_ids = {}
        for image in list_host_images(request.stacks):
            with suppress(ClientFailed):  # the nodes pull it
                image_ids[image] = host.docker("image", "inspect", "--format={{.Id}}", "--", name_on_host(image, host))
        return Inputs(request, image_ids)

    def _read_edited_inputs(self, request: DrillRequest) -> Inputs:
        inputs = self._read_inputs(request)
        edits = inputs.list_lab_edits(self._inputs)
        if self.disaster not in request.drill.spec.disaster_names:
            edits.append("disasters")
        if edits:
            raise UsageProblem(message("Your edit of {names:,} needs a new lab.", names=edits))
        return inputs

    def _carry_edited_files(self, inputs: Inputs) -> None:
        """Replace only the edited files, because a setup step may have changed others."""
        names = inputs.list_edited_carried_files(self._inputs)
        if not names:
            return
        machines = [*self.cluster.machines, self._client]
        remove = f"cd {PROCEDURE_DIRECTORY} && rm -f -- {shlex.join(names)}"
        self.cluster.on_each(lambda machine: machine.shell.quietly(remove), machines)
        files = ((file, name) for name, file in inputs.carried_files.items() if name in names)
        send_files(files, PROCEDURE_DIRECTORY, self.cluster, machines)


def _describe_failed_save(problem: Exception) -> Message:
    return message("the lab's state could not be saved: {why}", why=summarize_error(problem))


def _describe_failed_undo(problem: Exception) -> Message:
    return message("the last attempt cannot be undone: {why}", why=summarize_error(problem))
