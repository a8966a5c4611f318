"""Prepare a drill with `deploy` steps for `verify --drill`. Its first lab gets nothing of the backup."""

from swarmdrill._internal.base.messages import Message
from swarmdrill._internal.base.settings import Settings, process_environment
from swarmdrill._internal.cli.certify import output
from swarmdrill._internal.cli.own_deployment import learn_deployment, with_port_mode
from swarmdrill._internal.cli.printing import print_message
from swarmdrill._internal.cli.verify.flags import VerifyOptions
from swarmdrill._internal.commands.deployment.completion import complete_drill
from swarmdrill._internal.commands.verify.drill import layout, request
from swarmdrill._internal.commands.verify.drill.absent_paths import warn_of_absent_paths
from swarmdrill._internal.preflight.checks import check_drill, find_unknown_step_nodes
from swarmdrill._internal.preflight.deploy_checks import WAITS_FOR_LAB
from swarmdrill._internal.request.drill_file import LoadedDrill
from swarmdrill._internal.request.stacks.placement import lab_nodes


def check_without_stacks(drill: LoadedDrill, options: VerifyOptions, settings: Settings) -> list[Message]:
    """Check the drill and the backup's layout, and print and return the warnings. Raises UsageProblem."""
    real_drill = request.with_real_variables(drill, options.env, process_environment())
    checks = check_drill(real_drill, settings, process_environment(), host_mode_ports=True, causes_disasters=False)
    checks.problems += find_unknown_step_nodes(drill, settings)
    checks.raise_if_problems()
    node_names = [*lab_nodes(settings.managers, settings.workers, declared={})]
    lab_names = layout.name_machines(node_names, drill.spec.lab.nodes)
    parts = layout.find_parts(options.backups[0], drill.spec, lab_names)
    warnings = [*checks.warnings, *warn_of_absent_paths(drill.spec.restore, parts)]
    output.print_warnings(warnings)
    if options.check:
        print_message(WAITS_FOR_LAB)
    return warnings


def with_deployment(drill: LoadedDrill, options: VerifyOptions, settings: Settings) -> LoadedDrill:
    """Return the completed drill. The steps get the values of `--env`. Raises UsageProblem or LabBroken."""
    drill = with_port_mode(drill, settings)
    real_drill = request.with_real_variables(drill, options.env, process_environment())
    deployment = learn_deployment(real_drill, settings, options).spec.deployment
    assert deployment, "the drill has deploy steps"
    return complete_drill(drill, deployment)
