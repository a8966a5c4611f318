"""Write the parts of the change ticket that an operator carries out: the upgrade and its rollback."""

import re
from collections.abc import Iterable, Iterator, Sequence
from textwrap import indent

from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import Message, from_stored_text, message
from swarmdrill._internal.base.redaction import redact
from swarmdrill._internal.commands.upgrade.outcome import (
    DrillCommand,
    Procedure,
    RollbackMethod,
    RollbackResult,
    UpgradeOutcome,
    UpgradeStep,
)
from swarmdrill._internal.commands.upgrade.report.answer import describe_store, list_help, rollback_summary, step_title
from swarmdrill._internal.commands.upgrade.report.ticket_text import as_markdown
from swarmdrill._internal.judge.results import Coverage
from swarmdrill._internal.reports import markdown

_PLACES = {
    "node": message("that node"),
    "other-manager": message("another manager"),
    "managers": message("every manager"),
    "workers": message("every worker"),
    "all": message("every node"),
    "leader": message("the leader"),
    "followers": message("every follower"),
    "any-follower": message("one follower"),
    "client": message("your workstation"),
}
_ORDERS = {
    "one-by-one": message("one after the other"),
    "rolling": message("one after the other, waiting until all nodes are ready"),
}
_GROUPS = ("managers", "workers", "all", "followers")
_INDENT = "    "  # of the lines that continue a list item


def procedure_lines(outcome: UpgradeOutcome) -> Iterator[str]:
    """Yield the numbered steps of the upgrade, and how long they took."""
    procedure = outcome.procedure
    if procedure is None:  # an earlier version stored only the order of the nodes
        yield from _number([as_markdown(step_title(step), outcome.hosts) for step in outcome.steps])
        return
    items = [_format_backup(procedure, outcome)]
    if outcome.package_backup and not _has_own_downgrade(procedure, outcome):
        items.append(_format_package_backup(outcome))
    if procedure.steps:
        items += [_format_command(command, outcome) for command in procedure.steps]
    else:
        items.append(_format_turns(procedure, outcome))
    items.append(_format_final_check(outcome.versions[-1]))
    yield from _number(items)
    if outcome.stopped_step and procedure.steps:  # the lab's one step for all nodes is none of those listed
        yield from ("", as_markdown(message("The rehearsal stopped at the failure above.")))
    elif outcome.stopped_step:
        text = message("The rehearsal stopped at this step: {step}.", step=outcome.stopped_step)
        yield from ("", as_markdown(text, outcome.hosts))
    elif seconds := outcome.procedure_seconds:
        yield from ("", as_markdown(message("Without the backup, this took {seconds:.0f} s.", seconds=seconds)))
    elif seconds := sum(step.total_seconds for step in outcome.steps):
        text = message(
            "Without the backup, this took {seconds:.0f} s, including the lab's checks after each node.",
            seconds=seconds,
        )
        yield from ("", as_markdown(text))
    if reboots := [*_describe_reboots(outcome)]:
        yield from ("", " ".join(as_markdown(text, outcome.hosts) for text in reboots))


def _describe_reboots(outcome: UpgradeOutcome) -> Iterator[Message]:
    if outcome.rebooted is None:
        return
    if outcome.rebooted:
        yield message("The procedure rebooted {machines:,}.", machines=outcome.rebooted)
    else:
        yield message("The procedure rebooted no node.")
    if outcome.reboot_required:
        yield message(
            "The lab had created `/var/run/reboot-required` on {machines:,}.", machines=outcome.reboot_required
        )


def _format_final_check(version: str) -> str:
    text = message(
        "Check that `docker node ls` shows every node as Ready with Docker {version}, and that `docker service ls` "
        "shows all replicas.",
        version=version.partition("+")[0],
    )
    return as_markdown(text)


def _format_backup(procedure: Procedure, outcome: UpgradeOutcome) -> str:
    if procedure.restore:
        commands = [_format_command(command, outcome) for command in procedure.backup]
        return _with_steps(message("Take the backup:"), commands)
    if not outcome.state_backup:  # the rehearsal ended before it, or an earlier version did not store it
        text = message(
            "Back up your data, and the `swarm` directory in each manager's data root (docs/maintenance-backup.md)."
        )
        return as_markdown(text)
    title = message(
        "Back up your data (docs/choose-a-backup.md). Then, as root, copy the managers' state for the rollback. This "
        "freezes Docker during the copy, and stops no task. If `docker info` shows another root directory, use that "
        "here and in the rollback."
    )
    return _with_steps(title, [_format_command(command, outcome) for command in outcome.state_backup])


def _has_own_downgrade(procedure: Procedure, outcome: UpgradeOutcome) -> bool:
    """Whether the operator's rollback takes the place of the lab's in this ticket."""
    downgrade = _select_last_rollbacks(outcome).get(RollbackMethod.ENGINES)
    return downgrade.is_own if downgrade else bool(procedure.rollback)


def _format_package_backup(outcome: UpgradeOutcome) -> str:
    title = message(
        "As root, save the installed packages for the rollback, and go on only if every node prints `Saved.` If apt no "
        "longer offers a package, build it in that directory with `dpkg-repack NAME`, and repeat this step."
    )
    return _with_steps(title, [_format_command(command, outcome) for command in outcome.package_backup])


def _format_turns(procedure: Procedure, outcome: UpgradeOutcome) -> str:
    """Return the item that says what happens to each node in turn."""
    items = [_format_command(command, outcome) for command in procedure.before]
    version = outcome.versions[-1] if _is_direct(outcome) else message("its next version")
    if any(step.exchanged for step in outcome.steps):
        change = message(
            "Replace the node with one that has Docker {version}, and keep its name, address and data. apt could "
            "not install that version in place.",
            version=version,
        )
    elif procedure.reboot:
        change = message("Install the packages of Docker {version}, and reboot.", version=version)
    else:
        change = message("Install the packages of Docker {version}, and restart Docker.", version=version)
    items.append(as_markdown(change))
    items += [_format_command(command, outcome) for command in procedure.after]
    if not (procedure.before or procedure.reboot or procedure.after):
        wait = message("Unlock it if it is locked. Wait until all nodes are ready and all services work again.")
        items.append(as_markdown(wait))
    if any(step.uses_node_name or "UPGRADE_NODE" in step.run for step in (*procedure.before, *procedure.after)):
        items.insert(0, localized(message("Set `UPGRADE_NODE` to the node's name.")))
    title = message("For each node in turn:")
    if outcome.steps and not outcome.stopped_step:
        title = message("For {nodes}, in this order:", nodes=[_name_nodes(step, outcome) for step in outcome.steps])
    return _with_steps(title, items)


def _is_direct(outcome: UpgradeOutcome) -> bool:
    """Whether every step goes straight to the target."""
    return all(step.version == outcome.versions[-1] for step in outcome.steps)


def _name_nodes(step: UpgradeStep, outcome: UpgradeOutcome) -> Message:
    nodes = message("{names:,}", names=outcome.host_names(step.machines))
    if len(step.machines) > 1:
        nodes = message("({names:,} at once)", names=outcome.host_names(step.machines))
    elif step.led and outcome.lab.get("managers") != "1":
        nodes = message("{query} ({subject})", query=nodes, subject=message("the leader"))
    if _is_direct(outcome):
        return nodes
    return message("{machines:,} to {version}", machines=[nodes], version=step.version)


def rollback_lines(outcome: UpgradeOutcome) -> Iterator[str]:
    """Yield the rollback from the last step, with the time that each way took from its start."""
    results = _select_last_rollbacks(outcome)
    items = []
    if downgrade := results.get(RollbackMethod.ENGINES):
        items.append(_with_result(_format_downgrade(downgrade, outcome), downgrade, outcome))
    if restore := results.get(RollbackMethod.BACKUP):
        items.append(_with_result(_format_restore(restore, outcome), restore, outcome))
    yield from _number(items)
    has_earlier_steps = len(outcome.steps) > 1 and any(result.after < len(outcome.steps) for result in outcome.way_back)
    if (has_earlier_steps or outcome.point_of_no_return is not None) and (summary := rollback_summary(outcome)):
        yield from ("", as_markdown(summary, outcome.hosts))


def _select_last_rollbacks(outcome: UpgradeOutcome) -> dict[RollbackMethod, RollbackResult]:
    return {result.way: result for result in outcome.way_back if result.after == len(outcome.steps)}


def _format_downgrade(result: RollbackResult, outcome: UpgradeOutcome) -> str:
    version = outcome.versions[0]
    if result.is_own and outcome.procedure:
        commands = [_format_command(command, outcome) for command in outcome.procedure.rollback]
        return _with_steps(message("Roll back to Docker {version}:", version=version), commands)
    if result.replacement_reason:
        text = message(
            "Replace the nodes with ones that have Docker {version}, and keep their names, addresses and data. apt "
            "could not install that version in place: {why}",
            version=version,
            why=result.replacement_reason,
        )
        return as_markdown(text, outcome.hosts)
    if not result.commands:  # an earlier version did not store them
        text = message("Go back to Docker {version} on all nodes at once. No commands were recorded.", version=version)
        return as_markdown(text)
    title = message("Roll back to Docker {version}:", version=version)
    if outcome.package_backup:
        title = message(
            "As root, put the upgraded nodes back on their saved packages. The first step stops nothing. Go on only if "
            "every node prints `Ready.`"
        )
    items = [_format_command(command, outcome) for command in result.commands]
    if outcome.package_backup:
        removals = message("If apt lists packages that it will remove, check that you can do without them.")
        items.insert(1, as_markdown(removals))
        check = message(
            "Check that every node printed `Installed.`, and that `docker node ls` shows the earlier version. If apt "
            "failed, Docker has started with whatever is installed: correct the error, and repeat these steps."
        )
        items.append(as_markdown(check))
    return _with_steps(title, items)


def _format_restore(result: RollbackResult, outcome: UpgradeOutcome) -> str:
    title = message("If that is not enough, restore the backup.")
    if outcome.procedure is None:
        return as_markdown(title)
    if outcome.procedure.restore:
        return _with_steps(title, [_format_command(command, outcome) for command in outcome.procedure.restore])
    if result.commands:
        title = message("If that is not enough, restore the backup. Use the path of your own copy of `swarm`:")
        if outcome.state_backup:
            title = message(
                "If that is not enough, restore the managers' state, as root. The first step stops nothing. Go on only "
                "if every manager prints `Ready.`"
            )
        return _with_steps(title, [_format_command(command, outcome) for command in result.commands])
    how = message("Stop Docker on all managers, replace each one's `swarm` directory with its copy, and start Docker.")
    return f"{as_markdown(title)} {localized(how)}"


def _with_result(item: str, result: RollbackResult, outcome: UpgradeOutcome) -> str:
    if not result.works:  # the reasons or the warnings say why
        failure = message("✗ This failed in the lab.")
        return f"{item}\n\n**{as_markdown(failure)}**"
    seconds, outages = outcome.whole_seconds(result), [*map(from_stored_text, result.outages)]
    if result.way is RollbackMethod.ENGINES:
        total = message("✓ Worked in {seconds:.0f} s.", seconds=seconds)
        details = message("Meanwhile: {outages:;}.", outages=outages)
    else:
        total = message("✓ Worked in {seconds:.0f} s, including the downgrade.", seconds=seconds)
        details = message("During the restore: {outages:;}.", outages=outages)
    if help_needed := list_help(result, outcome):
        total = message(
            "! Took {seconds:.0f} s, and needed more than that: {help:;}.", seconds=seconds, help=help_needed
        )
    parts = [f"**{as_markdown(total, outcome.hosts)}**", *([as_markdown(details)] if outages else [])]
    for store in result.stores:
        if store.status in (Coverage.LOST, Coverage.NOT_CHECKED):
            parts.append(as_markdown(describe_store(store), outcome.hosts))
    return f"{item}\n\n{' '.join(parts)}"


def _format_command(command: DrillCommand, outcome: UpgradeOutcome) -> str:
    if not command.run and not command.title:
        return as_markdown(message("Start {service}, and wait until it has finished.", service=command.service))
    is_only_manager = command.on == "other-manager" and outcome.lab.get("managers") == "1"
    place = "manager1" if is_only_manager else command.on
    details: list[str] = [_PLACES.get(place) or outcome.host_names([place])[0]]
    if command.machines and command.on != "client":
        details = [message("{names:,}", names=outcome.host_names(command.machines))]
        details += [message("at once")] if len(command.machines) > 1 else []
    elif command.service:
        details = [message("a task of {service}", service=command.service)]
    elif command.on in _GROUPS:
        details.append(_ORDERS.get(command.order, message("at once")))
    if command.user:
        details.append(message("as the user {name}", name=command.user))
    if command.has_input:
        details.append(message("with the input that the drill file gives"))
    if command.is_masked:
        details.append(message("with the masked values as the drill file has them"))
    if command.may_fail:
        details.append(message("ignoring a failure"))
    where, run = as_markdown(message("On {details:,}:", details=details)), redact(command.run).strip()
    if not run:
        step = message('run the step "{step}" of the drill file.', step=command.title)
        return f"{where} {as_markdown(step)}"
    if "\n" not in run and "\t" not in run:  # a browser may show a tab in a code span as a space
        return f"{where} {markdown.code(run)}"
    fence = "`" * max([3, *(len(backticks) + 1 for backticks in re.findall("`+", run))])
    return f"{where}\n{fence}sh\n{run}\n{fence}"


def _with_steps(title: Message, items: Sequence[str]) -> str:
    return "\n".join([as_markdown(title), *_number(items)])


def _number(items: Iterable[str]) -> Iterator[str]:
    for number, item in enumerate(items, 1):
        yield f"{number}. {indent(item, _INDENT).lstrip()}"
