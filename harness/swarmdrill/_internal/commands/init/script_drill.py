"""Fit a draft to the user's own scripts: the disasters that they are meant to survive, and the nodes to run on."""

import re
import shlex
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.init import mounts
from swarmdrill._internal.commands.init.draft import KEEP_COMMENT, Draft
from swarmdrill._internal.commands.init.from_files import DEFAULT_MANAGERS
from swarmdrill._internal.commands.init.procedure import Procedure, Script
from swarmdrill._internal.request.drill_file import NodeSection
from swarmdrill._internal.request.stacks import placement
from swarmdrill._internal.request.stacks.stack_service import NodeMount, StackService, list_services

_SWARM_STATE = re.compile(r"""docker/swarm\b|--force-new-cluster|/var/lib/docker/?["']?[ \t]+["']?(\./)?swarm\b""")
# A script that has Docker's directory in a variable shows what it copies by stopping Docker.
_STOPS_DOCKER = re.compile(r"\bstop[ \"',]+docker\b|service docker stop")
_STATE_DIRECTORY = re.compile(r"[/ ]swarm(?![\w.-])|/var/lib/docker/?(?![\w/])")
_DEPLOYS = re.compile(r"\bstack\W{1,4}(deploy|up)\b|\bdocker_stack\b")
_NEEDS_MANAGER = re.compile(r"\bdocker\W{1,4}(service|stack|node|secret|config)\b")
_REACHES_NODES = re.compile(r"\bssh\b.{0,200}\bdocker\b|(DOCKER_HOST=|-H |--host[ =])\W?ssh:|ansible-playbook")
_LIST_SERVICES = """--format '{{.Label "com.docker.swarm.service.name"}}'"""
_COMMENTS = {
    "carry": "Copied to every machine. Add the files that the scripts need, and their tools as `lab.packages`.",
    "backup": "A step runs as root. `on` can also be `all`, `manager1`, or `client`: a host with ssh to all nodes.",
    "keep": KEEP_COMMENT,
    "disasters": "stack-removed needs a restore that deploys the stack or restores the swarm state.\n"
    "all-managers-lost and everything-lost need one that rebuilds the swarm, and a backup that survives:\n"
    "use `servers` for SFTP and S3, or `keep` and `copied_off` for a directory that you copy off the nodes.",
    "judge": "The restore deploys the stack again, so its objects may get new IDs.",
}


@dataclass(frozen=True)
class ScriptDrill:
    draft: Draft
    procedure: Procedure
    assumptions: Sequence[Message]


@dataclass(frozen=True)
class _Place:
    """The nodes that run the scripts. With `services`, nodes without a container of theirs are skipped."""

    on: str
    assumption: Message
    services: Sequence[str] = ()

    def to_step(self, name: str, script: Script, list_containers: str) -> dict[str, str]:
        if not self.services:
            return {"name": name, "run": script.command, "on": self.on}
        patterns = " ".join(f"-e {shlex.quote(each)}" for each in self.services)
        guard = f"{list_containers} {_LIST_SERVICES} | grep -xF {patterns} || exit 0"
        return {"name": name, "run": f"{guard}\n{script.command}\n", "on": self.on}


def draft_script_drill(ordinary: Draft, backup: Script, restore: Script) -> ScriptDrill:
    """Return the drill for two scripts, as far as their text shows what they do."""
    given_files = {*backup.files, *restore.files}
    backup, restore = backup.with_named_files(), restore.with_named_files()
    text = f"{backup.text}\n{restore.text}"
    saves_state = bool(_SWARM_STATE.search(text) or (_STOPS_DOCKER.search(text) and _STATE_DIRECTORY.search(text)))
    redeploys = bool(_DEPLOYS.search(restore.text))
    disasters, purpose = _choose_disasters(ordinary, restores_stack=saves_state or redeploys)
    services = [each for each in list_services(ordinary.stacks) if not each.is_on_demand]
    data, destinations = _sort_mounts(ordinary, services)
    lab = ordinary.sections["lab"]
    saves_only_data = ordinary.has_data and not saves_state
    if saves_only_data:
        lab = ordinary.smallest_lab or lab  # with spare nodes, chance would decide where the data is
    if _REACHES_NODES.search(text):
        place = _Place("client", message("The scripts reach the nodes by ssh, so they run on the lab's client."))
    elif saves_only_data:
        place = _choose_place(text, services, _list_nodes(lab))
    else:
        place = _Place("managers", message("The scripts run on every manager. If they belong elsewhere, change `on`."))
    # `keep` takes no path that depends on this host. The disaster spares such a path if it is not listed as data.
    kept = [each for each in destinations if not each.startswith(".") and "$" not in each]
    carry = [*backup.files, *restore.files, *backup.data_files, *restore.data_files]
    carry = list(dict.fromkeys([*carry, *_deployed_files(ordinary, restore)]))
    sections = {
        "carry": carry,
        "backup": [place.to_step("back up", backup, "docker ps")],
        "keep": kept,
        "restore": [place.to_step("restore", restore, "docker ps --all")],  # without its data, a task may not stay up
        "disasters": disasters,
        "judge": {"ids": "any"} if redeploys and not saves_state else None,
    }
    assumptions = [purpose, place.assumption, *_describe_mounts(data, destinations)]
    assumptions += _describe_services(services, text)
    if named_files := [each for each in carry if each not in given_files]:
        assumptions.append(message("The scripts need {files:,}, so the lab gets these files too.", files=named_files))
    if lab is ordinary.smallest_lab:
        assumptions.append(message("The lab has one manager, so it does not show what happens when tasks run apart."))
    if list(ordinary.stacks) == ["app"] and not saves_state and not re.search(r"\bapp(_|\b)", text):
        assumptions.append(message("The stack is called app. If the scripts expect another name, use --stack-name."))
    data["exclude"] += [each for each in destinations if each not in kept]
    changes = {"lab": lab, "data": {key: entries for key, entries in data.items() if entries}}
    draft = replace(ordinary, sections=ordinary.sections | changes)
    return ScriptDrill(draft, Procedure(sections, _COMMENTS), assumptions)


def _choose_disasters(draft: Draft, *, restores_stack: bool) -> tuple[list[str], Message]:
    if not draft.has_data:
        return ["stack-removed"], message("The restore brings back a removed stack, since there is no data to lose.")
    if restores_stack:
        return ["stack-removed", "volumes-lost"], message("The restore brings back both a removed stack and its data.")
    return ["volumes-lost"], message(
        "The scripts restore only data. If they also deploy the stack or restore the swarm, add to `disasters`."
    )


def _deployed_files(draft: Draft, restore: Script) -> list[str]:
    return [each for each in draft.stack_files if _DEPLOYS.search(restore.text) and each in restore.text]


def _sort_mounts(draft: Draft, services: Sequence[StackService]) -> tuple[dict[str, list[Any]], list[str]]:
    """Return `data` with the project's configuration excluded, and the entries taken out as probable destinations."""
    mounts_by_source: dict[str, list[NodeMount]] = {}
    for mount in (mount for each in services for mount in each.mounts):
        mounts_by_source.setdefault(mount.volume or str(mount.path), []).append(mount)
    data = draft.sections["data"] | {"volumes": [], "binds": [], "exclude": []}
    destinations = []
    for kind in ("volumes", "binds"):
        for entry in draft.sections["data"].get(kind, ()):
            uses = mounts_by_source.get(entry if kind == "volumes" else str(draft.path_of(entry)))
            if uses and not any(map(mounts.may_hold_data, uses)):
                data["exclude"].append(entry)
            elif uses and all(map(mounts.is_for_backups, uses)):
                destinations.append(entry)
            else:
                data[kind].append(entry)
    return data, destinations


def _describe_mounts(data: Mapping[str, Sequence[str]], destinations: Sequence[str]) -> Iterator[Message]:
    if listed := [*data["volumes"], *data["binds"]]:
        yield message("The scripts save {names:,}. Move what needs no backup to data.exclude.", names=listed)
    if listed and data.get("databases"):
        yield message("If you exclude a database's volume, also remove its service from data.databases.")
    if destinations:
        yield message("These hold backups, so they are spared and not checked: {names:,}", names=destinations)
    elif listed:
        yield message("The backup is stored outside that data, where the disaster spares it. If not, add it to `keep`.")
    if excluded := list(data["exclude"]):
        yield message("These are configuration from this project, so they are excluded: {names:,}", names=excluded)


def _describe_services(services: Sequence[StackService], text: str) -> Iterator[Message]:
    if paths := {str(mount.path) for each in services for mount in each.mounts if not mounts.is_storage(mount)}:
        yield message("These are part of the node's system, so they are not checked: {names:,}", names=sorted(paths))
    keys = "|".join(re.escape(each.key) for each in services)
    if found := re.search(rf"\bdocker[ -]compose(?= )|\b\w{{1,99}}[-_]({keys})[-_]1\b", text):
        yield message(
            "The scripts work on a swarm, although they use `{words}`, which finds only containers of Docker Compose.",
            words=found[0],
        )


def _list_nodes(lab: Mapping[str, Any]) -> placement.Nodes:
    declared = {name: NodeSection.model_construct(**entry) for name, entry in lab.get("nodes", {}).items()}
    return placement.lab_nodes(lab.get("managers", DEFAULT_MANAGERS), lab.get("workers", 0), declared)


def _choose_place(text: str, services: Sequence[StackService], nodes: placement.Nodes) -> _Place:
    """Choose the nodes of the services whose data the scripts name, or else those of all services with data."""
    holders = [each for each in services if any(map(mounts.may_hold_data, each.mounts))]
    holders = [each for each in holders if _is_named_in(each, text)] or holders
    possible = {node for each in holders for node in placement.eligible_nodes(each.model, nodes) or nodes} or {*nodes}
    if _NEEDS_MANAGER.search(text) and any(each.startswith("worker") for each in possible):
        assumption = message(
            "The scripts manage services, so they run on manager1, although data can be on a worker. "
            "If they need its files or containers, split them into steps with their own `on`."
        )
        return _Place("manager1", assumption)
    if len(possible) == 1:
        (node,) = possible
        return _Place(node, message("The scripts run on {node}, where the data is.", node=node))
    assumption = message(
        "The scripts run on each node that has data, and need only what is there. "
        "If they need all services on one node, pin those with a constraint."
    )
    return _Place("all", assumption, [each.name for each in holders])


def _is_named_in(service: StackService, text: str) -> bool:
    names = [service.name, *(mounts.name_of(each) for each in service.mounts if mounts.may_hold_data(each))]
    return service.is_named_in(text) or any(each in text for each in names)
