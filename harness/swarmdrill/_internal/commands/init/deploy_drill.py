"""Draft a drill that runs the user's own deploy command, and so describes no stack."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.init.answers import Answers, Operation
from swarmdrill._internal.commands.init.discovery import list_likely_stacks
from swarmdrill._internal.commands.init.draft import Draft
from swarmdrill._internal.commands.init.from_files import DEFAULT_MANAGERS, draft_from_files
from swarmdrill._internal.commands.init.procedure import Script
from swarmdrill._internal.commands.init.script_drill import ScriptDrill
from swarmdrill._internal.commands.init.script_machines import draft_step, find_packages
from swarmdrill._internal.request.carried_files import carried_path, list_entries, list_tracked
from swarmdrill._internal.request.disaster_traits import needs_swarm_restored
from swarmdrill._internal.request.drill_file import Disaster
from swarmdrill._internal.request.fields import On
from swarmdrill._internal.request.stacks import placement
from swarmdrill._internal.request.stacks.resolved import section

_COMMENTS = {
    "deploy": "The lab learns the stacks, their data and their ports from these steps.",
    "carry": "Copied to every machine, besides the files that git tracks. Give a file with passwords test values.",
}
_SEED_EXAMPLE = message("Add test data, as in: {line}", line="data: {seed: [{service: NAME, run: COMMAND}]}")


def draft_without_stacks(swarm: Draft | None, environment: Mapping[str, str]) -> Draft:
    """Return a draft with only a lab: that of a running `swarm`, or else one that fits the project's stack files."""
    if swarm:
        return _draft_lab(swarm.sections["lab"], swarm.hosts)
    lab: dict[str, Any] = {"managers": 1}
    with suppress(UsageProblem):  # the files may be templates, which only the command can render
        from_files = draft_from_files([[file] for file in list_likely_stacks(Path())], environment)
        lab = from_files.smallest_lab or from_files.sections["lab"]
    nodes = {name: node for name, node in lab.get("nodes", {}).items() if "$" not in str(node)}
    smallest: dict[str, Any] = {key: value for key, value in (lab | {"nodes": nodes}).items() if value}
    usual = smallest | {"managers": max(smallest.get("managers", DEFAULT_MANAGERS), DEFAULT_MANAGERS)}
    hosts = [*placement.lab_nodes(usual["managers"], usual.get("workers", 0), {})]
    return _draft_lab(usual, hosts, smallest)


def _draft_lab(lab: dict[str, Any], hosts: Sequence[str], smallest_lab: dict[str, Any] | None = None) -> Draft:
    sections = {"deploy": None, "lab": lab, "data": {}}
    return Draft(sections, [_SEED_EXAMPLE], hosts=hosts, smallest_lab=smallest_lab, has_own_deployment=True)


def add_deployment(found: ScriptDrill, deploy: Script, answers: Answers, operation: Operation) -> ScriptDrill:
    """Return the drill with the deploy step, its packages, and the files that the machines would otherwise lack."""
    place = On.CLIENT.value if On.CLIENT in (answers.backup_on, answers.restore_on) else "manager1"
    assumptions = [message("The deploy command runs on {place}. If it cannot, change its `on`.", place=place)]
    lab, sections = dict(found.draft.sections["lab"]), dict(found.procedure.sections)
    entries = [*sections["carry"], *(file for file in deploy.files if carried_path(file) != file)]
    sections["carry"] = entries if list_tracked(Path()) else [".", *entries]
    deploy = replace(deploy, data_files=[*list_entries(["."], Path())])  # it may run any of them
    on_nodes, on_client = find_packages(deploy, deploy, replace(answers, backup_on=place, restore_on=place))
    if on_nodes:
        lab["packages"] = sorted({*lab.get("packages", ()), *on_nodes})
    if on_client:
        sections["client"] = {"packages": sorted({*section(sections, "client").get("packages", ()), *on_client})}
    if not all(node.get("hostname") for node in lab.get("nodes", {"manager1": {}}).values()):
        text = message(
            "The scripts name no host of production. If they do, give the lab each host with its name, as in: {line}",
            line="lab: {workers: 1, nodes: {manager1: {hostname: NAME}, worker1: {hostname: NAME}}}",
        )
        assumptions.append(text)
    if sections.get("judge") and answers.restore_on:
        assumptions += _separate_rebuilds(sections, answers.disasters, lab.get("managers", DEFAULT_MANAGERS))
    steps = [draft_step("deploy", deploy, place, operation)]
    draft = replace(found.draft, sections=found.draft.sections | {"lab": lab, "deploy": steps})
    procedure = replace(found.procedure, sections=sections, comments={**found.procedure.comments, **_COMMENTS})
    return ScriptDrill(draft, procedure, [*assumptions, *found.assumptions])


def _separate_rebuilds(sections: dict[str, Any], disasters: Sequence[Disaster], managers: int) -> list[Message]:
    """Give the disasters that leave no swarm a restore of their own, if others leave one. Return what that assumes."""
    rebuilds = [disaster for disaster in disasters if needs_swarm_restored(disaster, managers, keeps_ids=False)]
    if not rebuilds or len(rebuilds) == len(disasters):
        return []
    entries: list[object] = []
    for disaster in disasters:
        steps = [step | {"name": "rebuild"} for step in sections["restore"]]
        entries.append({"name": disaster.value, "restore": steps} if disaster in rebuilds else disaster.value)
    sections["disasters"] = entries
    text = message(
        "The restore also creates the swarm and deploys the stacks after {disasters:,}. If another command does that, "
        "put it in the step `rebuild` under `disasters`.",
        disasters=[disaster.value for disaster in rebuilds],
    )
    return [text]
