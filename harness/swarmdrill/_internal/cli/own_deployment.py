"""Learn the stacks of a drill with `deploy` steps from a first lab, before a command's own labs start."""

from dataclasses import replace

from swarmdrill._internal.base.errors import ExitStatus, LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import Settings, process_environment
from swarmdrill._internal.cli import launcher
from swarmdrill._internal.cli.hangup import interrupting_on_hangup
from swarmdrill._internal.cli.printing import print_message
from swarmdrill._internal.cli.private_names import deliver_names
from swarmdrill._internal.cli.shared_options import JobOptions
from swarmdrill._internal.commands.deployment.completion import complete_drill, describe_deployment
from swarmdrill._internal.commands.deployment.first_lab import reduce_to_deployment
from swarmdrill._internal.execution.logins import require_passwords
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.machines.capabilities import SERVICE_VIPS
from swarmdrill._internal.pipeline.context import DrillRequest
from swarmdrill._internal.pipeline.job import Job
from swarmdrill._internal.request.deployment import ObservedDeployment
from swarmdrill._internal.request.drill_file import LoadedDrill

_SCENARIO = launcher.JOB_SCENARIOS_DIRECTORY / "deployment.py"


def with_port_mode(drill: LoadedDrill, settings: Settings, *, publish_as_host: bool = False) -> LoadedDrill:
    """Return a drill with `deploy` that publishes ports in host mode if asked to, or if the lab has no IPVS.

    For stack files, `init` sees whether they need that. Here, a script would wait for its services in vain.
    """
    spec = drill.spec
    if not spec.deploy or (registry.selected_provider(settings).can(SERVICE_VIPS)[0] and not publish_as_host):
        return drill
    return drill.with_spec(spec.model_copy(update={"lab": spec.lab.model_copy(update={"publish_as_host": True})}))


def learn_deployment(
    drill: LoadedDrill, settings: Settings, options: JobOptions, *, show_names: bool = False
) -> LoadedDrill:
    """Return the drill, completed with what its steps deploy. It must have passed the checks that need no lab.

    Raises UsageProblem, LabBroken or KeyboardInterrupt.
    """
    if not drill.spec.has_unknown_stacks:
        return drill
    require_passwords(drill, process_environment())
    request = DrillRequest(reduce_to_deployment(drill), {}, drill.spec.lab.publish_as_host)
    job = Job[DrillRequest, ObservedDeployment](request, is_preliminary=True)
    keep = "failed" if settings.keep == "always" else settings.keep  # the drill's own lab is the one to look at
    with interrupting_on_hangup():
        status = launcher.run_job(job, _SCENARIO, replace(settings, repeat=1, reuse=False, keep=keep), options)
    if status is ExitStatus.INTERRUPTED:
        raise KeyboardInterrupt
    if refusals := [error.message for error in job.errors if error.bad_request]:
        output = deliver_names(job.private_names, settings, show_names=show_names)
        raise UsageProblem(message("{lines:lines}", lines=[*refusals, *output]))
    if job.errors:
        raise LabBroken(job.errors[0].message)
    if not job.results:
        error_class = UsageProblem if status is ExitStatus.BAD_REQUEST else LabBroken
        raise error_class(launcher.explain_missing_result(job, settings))
    completed = complete_drill(drill, job.results[0])
    for line in describe_deployment(completed):
        print_message(line)
    return completed
