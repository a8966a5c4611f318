"""Fit a draft to the user's own scripts, from what they plainly show and from the user's answers."""

import re
import shutil
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.init import mounts, script_needs
from swarmdrill._internal.commands.init.answers import Answers, merge_servers
from swarmdrill._internal.commands.init.backend_packages import with_backend_packages
from swarmdrill._internal.commands.init.draft import KEEP_COMMENT, Draft
from swarmdrill._internal.commands.init.env_files import EnvFile, find_env_file
from swarmdrill._internal.commands.init.from_files import DEFAULT_MANAGERS
from swarmdrill._internal.commands.init.procedure import Procedure, Script
from swarmdrill._internal.commands.init.script_data import draft_data
from swarmdrill._internal.commands.init.script_machines import draft_step, find_packages
from swarmdrill._internal.commands.init.untested import describe_untested_packages
from swarmdrill._internal.explain.script_images import find_helper_images
from swarmdrill._internal.explain.script_swarm import find_swarm_creation
from swarmdrill._internal.explain.scripts import read_code
from swarmdrill._internal.request import repository
from swarmdrill._internal.request.carried_files import PROCEDURE_DIRECTORY, carried_path
from swarmdrill._internal.request.disaster_traits import LostMachines, StateImpact, needs_swarm_restored, traits_of
from swarmdrill._internal.request.fields import MACHINE_NAME, On
from swarmdrill._internal.request.shell.makefiles import MAKEFILE_NAMES
from swarmdrill._internal.request.stacks.images import canonical_image
from swarmdrill._internal.request.stacks.stack_service import StackService, list_services

_SWARM_STATE = re.compile(r"""docker/swarm\b|--force-new-cluster|/var/lib/docker/?["']?[ \t]+["']?(\./)?swarm\b""")
# A script that has Docker's directory in a variable shows what it copies by stopping Docker.
_STOPS_DOCKER = re.compile(r"\bstop[ \"',]+docker\b|service docker stop")
_STATE_DIRECTORY = re.compile(r"[/ ]swarm(?![\w.-])|/var/lib/docker/?(?![\w/])")
_DEPLOYS = re.compile(r"\bstack\W{1,4}(deploy|up)\b|\bdocker_stack\b")
_HANDLES_DATA = re.compile(
    r"(?i)volume|dump|\bdocker +(container +)?(cp|exec|run)\b"
    r"""|/var/lib/docker/?(?![\w/])(?!["']? +["']?(\./)?swarm)"""  # all of Docker's data, with its volumes
)
_UNLOCKS = re.compile(r"\bswarm\W{1,4}unlock(?![\w-])")
_REMOTE_ACCESS = re.compile(r"ssh|ansible|DOCKER_(HOST|CONTEXT)|docker +(-H|--host|-c|--context)")
PLACE_CHOICES = message(
    "A script can run on one node, such as manager1 or worker1, on a group (managers, workers or all),\n"
    "or on client: an administrator's host with ssh to all nodes."
)
DISASTER_CHOICES = message(
    "volumes-lost      the restore loads dumps or archives\n"
    "worker-lost       it also joins a new worker\n"
    "stack-removed     it deploys the stack again, or puts back the managers' state\n"
    "all-managers-lost it puts back the managers' state on new machines\n"
    "everything-lost   it rebuilds the swarm and its data"
)
_BLANK_LIST = [None]
_COMMENTS = {
    "carry": "Copied to every machine. Add the files that the scripts need, and their tools as `lab.packages`.",
    "images": "The scripts pass these to `docker run`. The lab copies them from this host.",
    "backup": f"{PLACE_CHOICES} It runs as root.",
    "keep": f"{KEEP_COMMENT}\nA path that ends in / is a directory that exists beforehand.\n"
    "For an SSH server or S3, replace `keep` with `servers`: see docs/isolation.md.",
    "verify_starts_on": "The restore seems to create the swarm. If it needs running stacks, write deployed-stacks.",
    "disasters": f"{DISASTER_CHOICES}",
    "judge": "The restore deploys the stack again, so its objects may get new IDs.",
}


@dataclass(frozen=True)
class ScriptDrill:
    draft: Draft
    procedure: Procedure
    assumptions: Sequence[Message]


class Scripts:
    """The user's two scripts with the files that they name, and what their text shows."""

    def __init__(self, backup: Script, restore: Script) -> None:
        self.given_files = {*backup.files, *restore.files}
        self.backup, self.restore = backup.with_named_files(), restore.with_named_files()
        self.text = f"{self.backup.text}\n{self.restore.text}"
        copies_stopped_engine = _STOPS_DOCKER.search(self.text) and _STATE_DIRECTORY.search(self.text)
        self.saves_state = bool(_SWARM_STATE.search(self.text) or copies_stopped_engine)
        self.saves_only_state = self.saves_state and not _HANDLES_DATA.search(self.backup.text)
        self.redeploys = bool(_DEPLOYS.search(self.restore.text))

    def list_files(self, draft: Draft) -> list[str]:
        """Return the drill's `carry`."""
        backup, restore = self.backup, self.restore
        deployed = [file for file in draft.stack_files if self.redeploys and file in restore.text]
        files = [*backup.files, *restore.files, *backup.data_files, *restore.data_files, *deployed]
        # A Makefile's rules compute the names of their files. Only git can tell which of them the lab may get.
        has_makefile = any(file in MAKEFILE_NAMES for file in files) and shutil.which("git")
        if has_makefile or draft.has_own_deployment:  # the lab gets the repository
            outside = [file for file in dict.fromkeys(files) if carried_path(file) != file]
            return outside if draft.has_own_deployment else [".", *outside]
        if repository.is_in_repository(Path()):  # only the user may name an ignored file, and the check says which
            allowed = {*self.given_files, *repository.list_unignored_files(Path())}
            files = [file for file in files if file in allowed or carried_path(file) != file]
        return list(dict.fromkeys(files))


def find_only_place(ordinary: Draft, scripts: Scripts) -> str:
    """Return the lab's node if it has only one, and the scripts cannot reach it from elsewhere; otherwise nothing."""
    lab = _smallest_lab(ordinary, scripts)
    has_one_node = lab.get("managers", DEFAULT_MANAGERS) == 1 and not lab.get("workers")
    return "manager1" if has_one_node and not _REMOTE_ACCESS.search(scripts.text) else ""


def draft_script_drill(ordinary: Draft, scripts: Scripts, answers: Answers) -> ScriptDrill:
    """Return the drill for two scripts. Each missing answer is a blank, which is None."""
    services = [service for service in list_services(ordinary.stacks) if not service.is_on_demand]
    destinations = [destination.entry for destination in answers.destinations if destination.entry]
    names_bind = any(entry in scripts.text for entry in ordinary.sections["data"].get("binds", ()))
    saves_only_state = scripts.saves_only_state and not names_bind
    data, assumptions = draft_data(ordinary, answers, scripts.text, saves_only_state=saves_only_state)
    assumptions += _describe_services(services, scripts.text)
    lab = _enlarge_lab(_smallest_lab(ordinary, scripts), answers)
    assumptions += _add_autolock(lab, scripts)
    node_packages, client_packages = find_packages(scripts.backup, scripts.restore, answers)
    servers = merge_servers(answers.destinations)
    node_packages, client_packages = with_backend_packages(node_packages, client_packages, servers)
    if node_packages:
        lab["packages"] = node_packages
    if script_needs.needs_repository(scripts.text):
        assumptions.append(message("The backup's repository exists. Add a step that creates it under `prepare`."))
    carry = scripts.list_files(ordinary)
    env_file = _find_scripts_env_file(ordinary, scripts, carry)
    if named_files := [file for file in carry if file not in (".", *scripts.given_files)]:
        assumptions.append(message("The scripts need {files:,}, so the lab gets these files too.", files=named_files))
    if ordinary.smallest_lab and lab.get("managers") == 1 and not lab.get("workers"):
        assumptions.append(message("The lab has one manager, so it does not show what happens when tasks run apart."))
    if lab.get("managers", DEFAULT_MANAGERS) == DEFAULT_MANAGERS:
        assumptions.append(message("The lab has three managers. If production has another number, set lab.managers."))
    if list(ordinary.stacks) == ["app"] and not scripts.saves_state and not re.search(r"\bapp(_|\b)", scripts.text):
        assumptions.append(message("The stack is called app. If the scripts expect another name, use --stack-name."))
    kept = [_draft_keep_entry(entry, ordinary, scripts) for entry in destinations]
    if in_directory := [entry for entry in kept if Path(entry).is_relative_to(PROCEDURE_DIRECTORY)]:
        text = message(
            "The steps run in {directory}, so the backup goes to {paths:,}.",
            directory=PROCEDURE_DIRECTORY,
            paths=in_directory,
        )
        assumptions.append(text)
    helper_images = [*find_helper_images(scripts.backup.text), *find_helper_images(scripts.restore.text)]
    stack_images = {canonical_image(str(service.model.get("image"))) for service in services}
    rebuilds = any(traits_of(disaster).state is StateImpact.DESTROYED for disaster in answers.disasters)
    keeps_ids = scripts.saves_state or not (scripts.redeploys or rebuilds)
    start = _draft_start(scripts.restore, answers, lab.get("managers", DEFAULT_MANAGERS), keeps_ids=keeps_ids)
    if start:
        assumptions.append(message("The restore creates the swarm, so `verify --drill` starts it on bare nodes."))
    sections: dict[str, Any] = {
        "carry": carry,
        "images": [image for image in dict.fromkeys(helper_images) if canonical_image(image) not in stack_images],
        "client": {"packages": client_packages} if client_packages else None,
        "servers": servers,
        "backup": [draft_step("back up", scripts.backup, answers.backup_on, answers.backup_operation)],
        "keep": [*dict.fromkeys(kept)] if answers.destinations else _BLANK_LIST,
        "restore": [draft_step("restore", scripts.restore, answers.restore_on, answers.restore_operation)],
        "verify_starts_on": start,
        "disasters": [disaster.value for disaster in answers.disasters] or _BLANK_LIST,
        "judge": None if keeps_ids else {"ids": "any"},
    }
    changes: dict[str, Any] = {"lab": lab, "data": {key: entries for key, entries in data.items() if entries}}
    if env_file.entry:
        changes["env_file"] = env_file.entry
    untested = describe_untested_packages([*node_packages, *client_packages])
    notes = list(dict.fromkeys([*ordinary.notes, *env_file.notes, *untested]))
    draft = replace(ordinary, sections=ordinary.sections | changes, notes=notes)
    return ScriptDrill(draft, Procedure(sections, _COMMENTS), assumptions)


def _add_autolock(lab: dict[str, Any], scripts: Scripts) -> list[Message]:
    """Lock the lab's swarm if the scripts save its key and unlock it. Return what that assumes."""
    if "autolock" in lab or not _UNLOCKS.search(scripts.text):  # a draft from a running swarm has the real setting
        return []
    if "unlock-key" not in scripts.backup.text:  # the scripts may have no way to get the lab's key
        return [message("The swarm is not locked, although the scripts unlock it. If it is, set lab.autolock.")]
    lab["autolock"] = True
    return [message("The swarm is locked, because the scripts unlock it. If not, remove lab.autolock.")]


def _draft_keep_entry(entry: str, draft: Draft, scripts: Scripts) -> str:
    """Return a destination with a slash at its end if the lab is to create it. It creates the mounts anyway."""
    if not entry.startswith("/") or entry.endswith("/") or entry in mounts.list_data_entries(draft):
        return entry
    relative = entry.removeprefix(f"{PROCEDURE_DIRECTORY}/")
    spellings = (path for path in (entry, f"./{relative}") if path in scripts.text)
    return entry if script_needs.must_not_exist(next(spellings, relative), scripts.text) else f"{entry}/"


def _find_scripts_env_file(draft: Draft, scripts: Scripts, carry: Sequence[str]) -> EnvFile:
    """Return the file with variables that only the scripts use, unless they read it themselves."""
    if draft.sections.get("env_file") or draft.has_own_deployment:
        return EnvFile()
    used = set(re.findall(r"\$\{?(\w+)", scripts.text))
    env_file = find_env_file(used - set(re.findall(r"\b(\w+)=(?![\"']?\$\{?\1\b)", scripts.text)))
    return EnvFile() if env_file.entry in carry else env_file


def _draft_start(restore: Script, answers: Answers, managers: int, *, keeps_ids: bool) -> str | None:
    """Return `verify_starts_on` if the restore seems to create the swarm, although no disaster requires that."""
    if any(needs_swarm_restored(disaster, managers, keeps_ids=keeps_ids) for disaster in answers.disasters):
        return None
    code = "\n".join([restore.text, *(read_code(Path(file)) for file in restore.data_files)])
    return "bare-nodes" if find_swarm_creation(code, answers.disasters, keeps_ids=keeps_ids) else None


def _smallest_lab(ordinary: Draft, scripts: Scripts) -> dict[str, Any]:
    lab: dict[str, Any] = ordinary.sections["lab"]
    if ordinary.has_data and not scripts.saves_state:
        return ordinary.smallest_lab or lab  # with spare nodes, chance would decide where the data is
    return lab


def _enlarge_lab(lab: Mapping[str, Any], answers: Answers) -> dict[str, Any]:
    """Return `lab` with the nodes that the answers name or need."""
    sizes = {"managers": lab.get("managers", DEFAULT_MANAGERS), "workers": lab.get("workers", 0)}
    needed = {"managers": [1], "workers": [0]}
    places = {answers.backup_on, answers.restore_on}
    for node in filter(MACHINE_NAME.fullmatch, places):
        number = int(node[-1])
        if node.startswith("manager"):
            needed["managers"].append(number if number % 2 else number + 1)  # an even number needs `even_managers`
        else:
            needed["workers"].append(number)
    lost_machines = {traits_of(disaster).machines for disaster in answers.disasters}
    if On.WORKERS in places or LostMachines.ONE_WORKER in lost_machines:
        needed["workers"].append(1)
    if places & {On.FOLLOWERS, On.ANY_FOLLOWER} or LostMachines.SOME_MANAGERS in lost_machines:
        needed["managers"].append(DEFAULT_MANAGERS)
    return {**lab, **{role: max(numbers) for role, numbers in needed.items() if max(numbers) > sizes[role]}}


def _describe_services(services: Sequence[StackService], text: str) -> Iterator[Message]:
    if paths := {str(mount.path) for each in services for mount in each.mounts if not mounts.is_storage(mount)}:
        yield message("These are part of the node's system, so they are not checked: {names:,}", names=sorted(paths))
    keys = "|".join(re.escape(each.key) for each in services)
    if found := re.search(rf"\bdocker[ -]compose(?= )|\b\w{{1,99}}[-_]({keys})[-_]1\b", text):
        yield message(
            "The scripts work on a swarm, although they use `{words}`, which finds only containers of Docker Compose.",
            words=found[0],
        )
