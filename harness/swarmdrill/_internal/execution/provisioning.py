"""Provision the nodes and the client (the machine that manages the swarm), and deploy the user's stacks."""

import os
import shlex
from collections.abc import Callable, Collection, Mapping, Sequence
from functools import partial
from pathlib import Path, PurePosixPath

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.background import in_background
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.execution import network, prerequisites, servers, steps
from swarmdrill._internal.execution.background import WATCHERS, install_units, start_watcher
from swarmdrill._internal.execution.carried_stacks import rewrite_carried_stacks
from swarmdrill._internal.execution.file_transfer import send_files
from swarmdrill._internal.execution.hosts_file import write_hosts_files
from swarmdrill._internal.execution.keep_directories import create_keep_directories
from swarmdrill._internal.execution.placeholders import make_up_file
from swarmdrill._internal.execution.prerequisites import pack_files, unpack_files
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.execution.ssh_access import connect_machines
from swarmdrill._internal.lab.servers.names import wait_until_engine_sees_names
from swarmdrill._internal.lab.servers.shares import provide_shares
from swarmdrill._internal.lab.swarm import clock
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.workload.stack import quote_compose_path
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.drill_file import Drill, LoadedDrill
from swarmdrill._internal.request.stacks.deployed import DeployedStack
from swarmdrill._internal.request.stacks.shares import plan_shares
from swarmdrill._internal.request.stacks.substitutes import render

# The client's copy of the Compose files. Each keeps its host path below it, so that relative references work.
STACKS_DIRECTORY = "/opt/stacks"
DEPLOY_SECONDS = 120
# Never exported on the client, whose shell needs its own values. The resolved stack already has the user's values.
_SHELL_VARIABLES = {"HOME", "PATH", "PWD", "UID", "EUID"}
_SSH_CONFIG = """Host *
    StrictHostKeyChecking no
    UserKnownHostsFile /dev/null
    LogLevel ERROR
"""


class StackRefused(UsageProblem):
    """Docker rejects a stack or cannot start its tasks. The stack is at fault, so another lab would fail too."""


def provision(
    drill: LoadedDrill,
    roles: MachineRoles,
    machines: Sequence[Machine],
    *,
    load_images: bool = True,
    stacks: Mapping[str, ComposeFile] | None = None,
    excluded_paths: Sequence[str] = (),
    loaded_images: Collection[str] = (),
    on_lab_ready: Callable[[], None] = lambda: None,
    precedes_deployment: bool = False,
) -> Sequence[Message]:
    """Set up host names, ssh, the procedure's files (`carry:`), packages, paths and images, and run `provision:`.

    `machines` includes the client only in the first call. Later calls provision replaced or reinstalled nodes.
    Pass `load_images=False` for machines that kept Docker's data root. Bind mounts get no files at or below
    `excluded_paths`. Raises UsageProblem if the drill is at fault, and LabBroken otherwise.
    The `loaded_images` are skipped. `on_lab_ready` is called before the bind paths are created and any step runs.
    With `precedes_deployment`, the only steps that follow at once are those of `prepare`.
    Returns the remarks on the steps, such as a failure that `allow_failure` permits.
    """
    spec = drill.spec  # the parsed contents of drill.yaml; the LoadedDrill adds the file's location
    with trace.phase("prepare {machines:,} for the procedure", machines=machines):
        carried = _select_carried(drill, excluded_paths)
        is_first_call = roles.client in machines
        nodes = [each for each in machines if each != roles.client]
        registry = servers.registry_of(spec, roles.client)
        # In the first call, one node pushes the images to the lab's registry. Nodes must then pull them from there.
        pushing_node = nodes[0] if is_first_call else None
        if roles.cluster.hypervisor.is_available:  # the lab runs on VMs
            # A VM's clock stood still while it was a snapshot. Set it while the VM is idle, and before anything logs.
            roles.cluster.on_each(clock.sync_with_host, machines)
        with in_background(partial(_set_up_machines, roles, machines, carried)) as set_up:
            if load_images:
                prerequisites.load_images_and_volumes(
                    drill, stacks or {}, roles.cluster, nodes, pushing_node, loaded_images
                )
        set_up.result()
        if spec.lab.packages:
            # If the client hosts a registry, it needs the backup tools too.
            prerequisites.install_packages(spec.lab.packages, roles.cluster, machines if registry else nodes)
        if is_first_call and spec.client.packages and not roles.client.node.made_from:  # or else its image has them
            prerequisites.install_packages(spec.client.packages, roles.cluster, [roles.client])
        servers.provide_servers(spec, roles, machines)
        share_plan = plan_shares(spec, stacks or {})
        provide_shares(roles.cluster, share_plan.shares, machines)
        # Otherwise, the engines look up no name before their caches have expired during the deployment.
        if not precedes_deployment or registry or share_plan.shares or spec.lab.allow or spec.provision or spec.prepare:
            roles.cluster.on_each(wait_until_engine_sees_names, roles.cluster.machines)
        if load_images and registry:
            if pushing_node:
                registry.push(pushing_node)
            roles.cluster.on_each(registry.remove_images_from, nodes)
        if not spec.deploy:  # otherwise each deployment is adapted as it happens
            rewrite_carried_stacks(machines, carried, stacks or {}, share_plan)
        on_lab_ready()
        prerequisites.create_binds(drill, stacks or {}, roles.cluster, nodes, excluded_paths)
        create_keep_directories(DeclaredData(drill, stacks or {}), roles, machines)
        runner = steps.StepRunner(servers.step_variables(spec))
        steps.require_steps_succeeded(runner.run("provision", spec.provision, roles, only_machines=machines))
    return runner.remarks


def _set_up_machines(
    roles: MachineRoles, machines: Sequence[Machine], carried_files: Sequence[tuple[Path, str]]
) -> None:
    def set_up(machine: Machine) -> None:
        install_units(machine)  # systemd units
        network.configure_name_resolution(roles.cluster.lab, machine)
        if machine != roles.client:
            for watcher in WATCHERS:  # scripts that run in the background on every swarm node
                start_watcher(machine, watcher)

    send_files(carried_files, steps.PROCEDURE_DIRECTORY, roles.cluster, machines, follow_links=False)
    roles.cluster.on_each(set_up, machines)
    write_hosts_files(roles)
    connect_machines(roles)
    _configure_client(roles)


def _select_carried(drill: LoadedDrill, excluded_paths: Sequence[str]) -> list[tuple[Path, str]]:
    """Return each carried path with its name. Data that a service keeps among them is left for the restore."""
    stores = [
        path for path in excluded_paths if PurePosixPath(steps.PROCEDURE_DIRECTORY) in PurePosixPath(path).parents
    ]
    selected = []
    for name, carried in drill.carried.items():
        if not any(map(PurePosixPath(steps.PROCEDURE_DIRECTORY, name).is_relative_to, stores)):
            selected.append((carried.source, name))
    return selected


def _configure_client(roles: MachineRoles) -> None:
    """Give the client an SSH key to all machines, and an inventory for Ansible."""
    inventory = []
    for name, machines in (("managers", roles.cluster.managers), ("workers", roles.cluster.workers)):
        inventory += [f"[{name}]", *(f"{each.hostname} ansible_host={each.address}" for each in machines), ""]
    for machine in roles.cluster.machines:
        if machine.hostname != machine.name:  # a group lets a play name it by its lab name
            inventory += [f"[{machine.name}]", machine.hostname, ""]
    key = roles.cluster.lab.private_key.read_text(encoding="ascii")
    for path, text, mode in (
        ("/root/.ssh/id_ed25519", key, "600"),
        ("/root/.ssh/config", _SSH_CONFIG, "600"),
        ("/etc/ansible/hosts", "\n".join(inventory), "644"),
    ):
        roles.client.shell.quietly(f"mkdir -p $(dirname {path}); cat > {path}; chmod {mode} {path}", text)


def _absolute(path: Path) -> str:
    """Return the normalised absolute path. Links are kept, because Docker looks the file up by that name."""
    return os.path.normpath(path.absolute())


def deploy(drill: Drill, stacks: Mapping[str, ComposeFile], roles: MachineRoles, *, host_mode_ports: bool) -> None:
    """Deploy the stack files of a drill. `host_mode_ports` bypasses the ingress mesh. Raises UsageProblem."""
    for name, compose in stacks.items():
        if isinstance(compose, DeployedStack):
            continue
        with trace.phase("deploy stack {name} from the client", name=name):
            files = _copy_stack(drill, compose, roles.client, host_mode_ports=host_mode_ports)
            options = " ".join(f"--compose-file {shlex.quote(quote_compose_path(Path(each)))}" for each in files)
            line = f"docker stack deploy --resolve-image never --with-registry-auth {options} {name}"
            exported = {key: each for key, each in compose.variables.items() if key not in _SHELL_VARIABLES}
            environment = {**exported, **drill.variables, "DOCKER_HOST": f"ssh://{roles.cluster.managers[0].name}"}
            result = steps.run_shell_line(roles.client, line, environment, timeout=DEPLOY_SECONDS)
            if result.exit_code != 0:
                why = result.interruption or result.masked_output.strip()
                error_class = UsageProblem if result.exit_code is None else StackRefused  # None: Docker did not finish
                raise error_class(message("stack {name} cannot be deployed: {why}", name=name, why=why))


def _copy_stack(spec: Drill, compose: ComposeFile, client: Machine, *, host_mode_ports: bool) -> list[str]:
    """Copy a stack's files to the client, and return the paths there of the Compose files to deploy."""
    referenced_files = list(dict.fromkeys(compose.referenced_files()))  # without duplicates
    existing_files = ((path, _absolute(path)) for path in referenced_files if path.is_file())
    unpack_files(client, pack_files(existing_files), STACKS_DIRECTORY)
    # Files named by an absolute path must also exist at that path.
    named_absolutely = ((path, _absolute(path)) for path in compose.absolute_files() if path.is_file())
    unpack_files(client, pack_files(named_absolutely), "/")
    missing_files = [path for path in referenced_files if not path.is_file()]
    text_by_client_path = {STACKS_DIRECTORY + _absolute(path): make_up_file(path) for path in missing_files}
    compose_paths = [STACKS_DIRECTORY + _absolute(each.path) for each in compose.sources]  # main file, then overrides
    # The model is the output of `docker stack config` plus the lab's changes, such as host-mode ports.
    model = compose.adaptation.model
    if model:
        # Deploy the model only if the original files would give other settings, bind paths or variables here.
        uses_shell_variables = _SHELL_VARIABLES & {*compose.variables}
        is_changed = model != compose.file.data or spec.redirect
        if is_changed or spec.external.binds or missing_files or uses_shell_variables:
            text_by_client_path[compose_paths[0]] = render(model, STACKS_DIRECTORY)
            compose_paths = compose_paths[:1]  # the model already includes the overrides
    elif host_mode_ports:  # only the preflight check builds a model; it has not seen this stack
        text_by_client_path[compose_paths[0]] = compose.to_host_mode_yaml()
    for client_path, text in text_by_client_path.items():
        directory = shlex.quote(str(PurePosixPath(client_path).parent))
        client.shell.quietly(f"mkdir -p {directory}; cat > {shlex.quote(client_path)}", text)
    return compose_paths
