"""Change the Docker version of lab nodes, keeping their state. An `engine` parameter names a Docker release."""

import re
import shlex
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path, PurePosixPath

from swarmdrill._internal.base import programs, trace
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken, UsageProblem
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message, summarize_error
from swarmdrill._internal.commands.upgrade.actions import ActionLog
from swarmdrill._internal.commands.upgrade.comparison import wait_for_workload
from swarmdrill._internal.commands.upgrade.images import ImageTracker
from swarmdrill._internal.commands.upgrade.rollback_script import RollbackScript
from swarmdrill._internal.execution import provisioning
from swarmdrill._internal.host.tools import parse_version
from swarmdrill._internal.lab.faults.engines import DAEMON_FILE
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.machines.build import packages, releases
from swarmdrill._internal.lab.machines.capabilities import ENGINE_CHANGE
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.lab.servers.shares import list_shares
from swarmdrill._internal.lab.swarm.boot import require_version
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import InjectedFault, Machine
from swarmdrill._internal.members import autolock, upgrade
from swarmdrill._internal.observe import heartbeat_race
from swarmdrill._internal.observe.engine_state import dockerd_pids
from swarmdrill._internal.observe.leadership import LeaderWatch
from swarmdrill._internal.pipeline import backup_transfer
from swarmdrill._internal.pipeline.context import Deployment, DrillContext

# Directories that survive a node replacement, in addition to the data root.
KEPT_DIRECTORIES = ("/srv", "/opt", "/home", "/var/backups")
PACKAGE_DIRECTORY = "/var/cache/swarmdrill"
INSTALL_SECONDS = 300
APT_INSTALL = (
    "DEBIAN_FRONTEND=noninteractive apt-get install --quiet --yes --reinstall --allow-downgrades "
    "--allow-change-held-packages --option=Dpkg::Options::=--force-confold"
)
_START_DOCKER = "systemctl start docker"
_RELOAD_UNITS = "systemctl daemon-reload"
_RESTART_CONTAINERD = "systemctl restart containerd"
# Print NAME=VERSION for each package in the directory $1, and write an APT_CONFIG that offers them to apt.
_PIN_PACKAGES = """\
for file in "$1"/*.deb; do dpkg-deb --show --showformat='${Package}=${Version} ' "$file"; done
printf 'APT::Sources::With:: "%s";\\n' "$1"/*.deb > "$1.conf"
"""
_LAB_FAULT_PATTERN = re.compile(  # the node is out of disk space or memory, or apt is locked
    "No space left|enough free space|Cannot allocate memory|signal \\(Killed\\)|Could not get lock"
)
_FAILED_UNIT_COMMANDS = "systemctl status --full --lines=0 docker | grep -o 'Exec.*' | grep -v 'status=0' || true"
# After an unlock, an engine can be ready without having started gossip. It then rejects every task on an overlay
# network until it is restarted (moby#34864, docs/docker-behaviour.md).
# A healthy engine opens the port within two seconds.
_LIST_GOSSIP_PORT = "ss -Hltn sport = :7946"
GOSSIP_SECONDS, MAX_GOSSIP_RESTARTS = 15, 4


@dataclass(frozen=True)
class EngineChange:
    replacement_reason: Message = NO_MESSAGE  # why the nodes were replaced; empty if they were changed in place
    seconds: float = 0.0  # the time until every manager was ready again
    leaderless_seconds: float | None = None  # None if there was no election
    problem: Message = NO_MESSAGE  # empty if the nodes recovered


@dataclass
class DockerInstaller:
    """Installs Docker's packages on a drill's nodes, or replaces the nodes if they cannot take the packages."""

    context: DrillContext
    engine_by_node: dict[str, str]  # the installed release by node name; empty after a failed installation
    daemon_json: str = ""  # the content of the user's daemon.json
    unlock_key: str = field(default="", repr=False)  # empty if the swarm has no autolock
    workarounds: list[Message] = field(default_factory=list)  # what was done to get past Docker's bugs, for the report
    prepare_replacement: Callable[[Machine], None] | None = None  # configures a new node while its Docker is stopped
    image_tracker: ImageTracker | None = None  # reloads the images that an engine change makes a node lose
    build_of: Callable[[str], str] = str  # the release whose packages to install for an engine
    runtimes: dict[str, str] = field(default_factory=dict)  # the containerd and runc that ran, by release
    rejoined: dict[str, str] = field(default_factory=dict)  # the new id of each node that the user's steps made rejoin
    actions: ActionLog = field(default_factory=ActionLog)
    rollback_script: RollbackScript = field(init=False)  # set when the nodes' packages are saved
    why_not_saved: dict[str, Message] = field(default_factory=dict)  # by node; empty if it has its saved packages

    @property
    def cluster(self) -> Cluster:
        return self.context.cluster

    def change_engine(
        self, machines: Sequence[Machine], engine: str, replacement_reason: Message = NO_MESSAGE
    ) -> EngineChange:
        """Install an engine on the nodes in parallel and wait for the managers. Raises LabBroken."""
        replacement_reason = replacement_reason or self.stage_packages(machines, engine)
        if self.image_tracker:
            self.image_tracker.refresh(machines)
        # Time elections by the logs of the managers that stay up. If none does, use all: their logs survive the change.
        watched_managers = [each for each in self.cluster.managers if each not in machines] or self.cluster.managers
        watch = LeaderWatch.start(watched_managers)
        started_at = time.monotonic()
        problem = NO_MESSAGE
        try:
            if replacement_reason:
                self.replace_nodes(machines, engine)
                self.start(machines)
            else:
                self.install_on(machines, engine)
                # The leaderless time counts from the watch's start, so it must not include an installation that
                # stopped no engine and caused no election. In that case, start a new watch for the restart.
                has_stopped_engine = any(InjectedFault.ENGINE in each.taken for each in machines)  # `taken`: faults
                if not has_stopped_engine and watch.leaderless_seconds() is None:
                    watch = LeaderWatch.start(watched_managers)
                self.restart(machines)
            self.wait_ready(machines)
        except ConditionNotMet as why:
            problem = summarize_error(why)
        return EngineChange(replacement_reason, time.monotonic() - started_at, watch.leaderless_seconds(), problem)

    def change_and_recover(self, deployment: Deployment, machines: Sequence[Machine], engine: str) -> None:
        """Change the engine, then wait for the workload to recover. Raises ConditionNotMet."""
        if problem := self.change_engine(machines, engine).problem:
            raise ConditionNotMet(problem)
        wait_for_workload(deployment)

    def wait_ready(self, machines: Sequence[Machine]) -> None:
        """Wait until the nodes are ready and listed with their new versions. Raises ConditionNotMet."""
        for machine in machines:
            version = releases.find_release(self.engine_by_node[machine.name]).version
            require_version(machine.engine, version)
            self.record_runtimes(machine)
            upgrade.wait_for_listed_version(self.cluster, machine, version)
        heartbeat_race.wait_ready_with_workaround(self.cluster, self._restart_falsely_down)

    def _restart_falsely_down(self, machine: Machine) -> None:
        self._note_workaround(heartbeat_race.describe_workaround(machine))
        machine.stop_docker()
        self._start(machine)

    def _note_workaround(self, text: Message) -> None:
        self.workarounds.append(text)
        self.actions.repairs.append(text)

    def record_runtimes(self, machine: Machine) -> None:
        """Note the containerd and runc of the node's release. Vendors ship one Docker version with different ones."""
        release = self.engine_by_node[machine.name]
        if release in self.runtimes:
            return
        server = machine.engine.ask(lambda client: client.version().server, why=message("read the Docker version"))
        components = (server.components if server else None) or ()
        runtimes = [f"{each.name} {each.version}" for each in components if each.name in ("containerd", "runc")]
        self.runtimes[release] = ", ".join(runtimes)

    def stage_packages(self, machines: Sequence[Machine], engine: str) -> Message:
        """Copy the packages to the nodes; return why an in-place install is impossible, or an empty message."""
        files = packages.download_engine_packages(releases.find_release(self.build_of(engine)))
        if not files:
            return message("no packages are available for this version")
        stage = partial(self._copy_and_simulate_install, engine=engine, files=files)
        problems = self.cluster.on_each(stage, machines).values()
        return next((each for each in problems if each), NO_MESSAGE)

    def _copy_and_simulate_install(self, machine: Machine, engine: str, files: Sequence[Path]) -> Message:
        directory = f"{PACKAGE_DIRECTORY}/{engine}"
        already_staged = machine.shell.quietly(f"mkdir -p {directory}; ls {directory}")
        if not already_staged:
            scp = ("scp", "-F", str(machine.remote.ssh_config))
            programs.check_output(*scp, *map(str, files), f"{machine.name}:{directory}", timeout=600)
        current_engine = self.engine_by_node[machine.name]
        if current_engine and releases.find_release(current_engine).programs:  # set only for static binaries
            return message("the current engine was installed from static binaries")
        why = message("check that the packages can be installed")
        simulation = machine.run(f"{APT_INSTALL} --simulate {directory}/*.deb", why=why, check=False)
        if simulation.exit_status == 0:
            return NO_MESSAGE
        return describe_apt_failure(machine, simulation)

    def install_on(self, machines: Sequence[Machine], engine: str) -> None:
        """Replace the nodes' packages in parallel. Raises as `install` does."""
        with trace.phase("replace the packages on {machines:,}", machines=machines):
            self.cluster.on_each(partial(self.install, engine=engine), machines)

    def install(self, machine: Machine, engine: str) -> None:
        """Replace a running node's packages. Raises ConditionNotMet with apt's error, or LabBroken for a lab fault."""
        line = f"{APT_INSTALL} {' '.join(_pin_packages(machine, engine))}"
        if parse_version(engine) < parse_version(self.engine_by_node[machine.name]):
            # Downgrading containerd orphans running containers (docs/docker-behaviour.md), so keep Docker stopped.
            machine.stop_docker()
            line = f"SYSTEMD_OFFLINE=1 {line}"
        line = _offer(engine) + line
        self.engine_by_node[machine.name] = ""  # the version is unknown unless apt succeeds
        result = machine.run(line, why=message("replace the packages"), check=False, timeout=INSTALL_SECONDS)
        if result.exit_status != 0:
            raise ConditionNotMet(describe_apt_failure(machine, result))
        self.engine_by_node[machine.name] = engine
        machine.run(_RELOAD_UNITS)  # not every package does that after replacing its unit

    def restart(self, machines: Sequence[Machine]) -> None:
        """Restart containerd and Docker, and unlock. Raises ConditionNotMet if an engine does not start."""
        with trace.phase("restart Docker on {machines:,}", machines=machines):
            self.stop_for_restart(machines)
            self.start(machines)

    def stop_for_restart(self, machines: Sequence[Machine]) -> None:
        """Stop Docker, and restart containerd meanwhile."""
        self.cluster.stop_docker(machines)
        self.cluster.on_each(lambda machine: machine.run(_RESTART_CONTAINERD), machines)

    def start(self, machines: Sequence[Machine], by: Callable[[Machine], None] | None = None) -> None:
        """Start Docker, unlock, and reload lost images. Raises ConditionNotMet if an engine does not start.

        `by` is an action that ends with Docker's start, and takes the place of the plain command.
        """
        if by is None:
            self.actions.add_commands(machines, _START_DOCKER)
        try:
            self.cluster.on_each(partial(self._start, by=by), machines)
        finally:
            if self.image_tracker:
                self.image_tracker.note_engine_change(machines)
        self._reload_images(machines)

    def _reload_images(self, machines: Sequence[Machine]) -> None:
        if self.image_tracker and (nodes := self.image_tracker.select_nodes_to_reload(machines)):
            self.actions.repairs.append(message("lost images were loaded again on {machines:,}", machines=nodes))
            self.image_tracker.reload_lost_images(nodes)

    def reload_lost_images(self, machines: Sequence[Machine]) -> None:
        """Load the images that the nodes' engines have lost, if they run. Raises ConditionNotMet."""
        if self.image_tracker:
            self.image_tracker.note_engine_change(machines)
        self._reload_images(machines)

    def require_running(self, machine: Machine, log_position: int) -> None:
        """Raise ConditionNotMet, with the engine's last words since `log_position`, unless it runs."""
        if not dockerd_pids(machine):
            # Without a new line, systemd failed before it ran the engine.
            error = _last_line(machine.engine_log(log_position) or machine.shell.quietly(_FAILED_UNIT_COMMANDS))
            raise ConditionNotMet(message("Docker does not start on {machine}: {words}", machine=machine, words=error))

    def _start(self, machine: Machine, by: Callable[[Machine], None] | None = None) -> None:
        """Start and unlock one engine. Restart it if it does not open the gossip port after the unlock."""
        for restarts in range(MAX_GOSSIP_RESTARTS + 1):
            log_position = machine.engine_log_position()
            start = by if by and not restarts else Machine.start_docker
            start(machine)
            self.require_running(machine, log_position)
            if not self.unlock_key or machine not in self.cluster.managers:  # only managers are ever locked
                return
            reply = autolock.unlock(machine, self.unlock_key)
            self.actions.add_commands([machine], "docker swarm unlock")
            if not reply.succeeded:
                raise ConditionNotMet(message("{machine} stays locked: {words}", machine=machine, words=reply.text))
            if self._wait_for_gossip_port(machine) or restarts == MAX_GOSSIP_RESTARTS:  # at the limit, give up
                return
            self._stop_without_gossip(machine)

    def _stop_without_gossip(self, machine: Machine) -> None:
        text = message("{machine} did not start gossip after unlocking and was restarted (moby#34864)", machine=machine)
        self._note_workaround(text)
        machine.stop_docker()

    def _wait_for_gossip_port(self, machine: Machine) -> bool:
        def find_problem(each: Machine) -> Message:
            return NO_MESSAGE if each.shell.quietly(_LIST_GOSSIP_PORT) else message("port 7946 is closed")

        try:
            what = message("{machine} is listening on the gossip port", machine=machine)
            self.cluster.wait_for_each(what, find_problem, seconds=GOSSIP_SECONDS, machines=[machine])
        except ConditionNotMet:
            return False
        return True

    def write_daemon_json(self, machines: Sequence[Machine], text: str | None = None) -> None:
        """Write the user's daemon.json, or another `text`; engines read it when they start."""
        content = self.daemon_json if text is None else text
        line = f"mkdir -p /etc/docker; cat > {DAEMON_FILE}" if content else f"rm -f {DAEMON_FILE}"
        self.cluster.on_each(lambda each: each.run(line, why=message("configure the engine"), stdin=content), machines)

    def build_replacement_image(self, engine: str) -> None:
        """Build the node image with which nodes are replaced. Raises UsageProblem if the provider cannot do that."""
        can_replace_nodes, _reason = registry.provider_of_lab(self.cluster.lab).can(ENGINE_CHANGE)
        if not can_replace_nodes:
            why = self.stage_packages(self.cluster.machines, engine)  # only to learn why packages are no option
            raise UsageProblem(message("Docker {name} cannot be installed on these nodes: {why}", name=engine, why=why))
        upgrade.prepare_engine_image(self.cluster, self.build_of(engine))

    def replace_nodes(self, machines: Sequence[Machine], engine: str) -> None:
        """Replace the nodes, keeping their state, files and configuration. The caller starts and unlocks Docker."""
        context = self.context
        context.container_reader.excuse_machines(each.name for each in machines)
        try:
            self.build_replacement_image(engine)
        except UsageProblem as problem:  # the user's targets were checked at the start, so blame the lab for a rollback
            raise LabBroken(problem.message) from None
        paths = self._list_paths_to_preserve(machines)
        saved_files = backup_transfer.download(
            machines, paths, self.cluster.lab.directory / "beside", preexisting_files={}
        )
        self.engine_by_node |= {each.name: engine for each in machines}
        for machine in machines:
            lost = message("{machine} was replaced, so it lacks the saved packages", machine=machine)
            self.why_not_saved[machine.name] = self.why_not_saved.get(machine.name) or lost
        try:
            upgrade.change_engine(self.cluster, machines, self.build_of(engine))
        finally:  # the nodes need their files even if the new engine did not start
            self.cluster.on_each(lambda each: backup_transfer.upload(each, saved_files[each.name], paths), machines)
            if self.image_tracker:  # before provisioning, whose steps may load images
                self.image_tracker.note_engine_change(machines)
            # Provision without images: the node has kept its data root, and its engine may not be running.
            request = context.request
            provisioning.provision(request.drill, context.roles, machines, load_images=False, stacks=request.stacks)
        if self.prepare_replacement:
            self.cluster.stop_docker(machines)
            self.cluster.on_each(self.prepare_replacement, machines)

    def _list_paths_to_preserve(self, machines: Sequence[Machine]) -> list[str]:
        """Return the paths to copy to a new node: `KEPT_DIRECTORIES`, and any volume or bind mount elsewhere."""
        directories = sorted({path for each in machines for path in _list_kept_paths(each)})
        roots = (*directories, machines[0].data_root())  # everything below these is preserved already
        baseline = self.context.data_tracker.baseline
        stores = [PurePosixPath(each.path) for each in baseline.stores if not each.unsupported]
        paths = directories + [str(path) for path in stores if not any(path.is_relative_to(root) for root in roots)]
        for share in list_shares(self.cluster.lab):  # it outlives the node, and other nodes keep writing to it
            paths = sorted({path for each in machines for path in _leave_out(PurePosixPath(share.path), paths, each)})
        return paths


def describe_apt_failure(machine: Machine, result: CommandResult) -> Message:
    """Return why a command with apt has failed. Raises LabBroken if the lab has caused that."""
    lines = [" ".join(line.split()) for line in f"{result.stdout}\n{result.stderr}".splitlines()]
    errors = [line for line in lines if "Depends:" in line] + [line for line in lines if line.startswith("E: ")]
    error = errors[0] if errors else _last_line(result.stderr or result.stdout)
    text = message("{machine} reported: {words}", machine=machine, words=error)
    if _LAB_FAULT_PATTERN.search(result.stdout + result.stderr):
        raise LabBroken(text)
    return text


def offer_staged_packages(machine: Machine, engine: str) -> str:
    """Return a line of shell after which apt has an engine's staged packages, as if a repository offered them."""
    _pin_packages(machine, engine)
    return _offer(engine)


def _offer(engine: str) -> str:
    return f"export APT_CONFIG={PACKAGE_DIRECTORY}/{engine}.conf\n"


def _pin_packages(machine: Machine, engine: str) -> list[str]:
    """Return NAME=VERSION for each of an engine's staged packages."""
    return machine.shell.quietly(f"set -- {PACKAGE_DIRECTORY}/{engine}\n{_PIN_PACKAGES}").split()


def _last_line(text: str) -> str:
    return text.strip().splitlines()[-1] if text.strip() else ""


def _list_kept_paths(machine: Machine) -> list[str]:
    """Return `KEPT_DIRECTORIES` without a mounted data root, which survives anyway and is in use during the copy."""
    root = PurePosixPath(machine.data_root())
    paths = list(KEPT_DIRECTORIES)
    is_mount_point = machine.shell.quietly(f"! mountpoint -q {root} || echo mounted")
    return _leave_out(root, paths, machine) if is_mount_point else paths


def _leave_out(root: PurePosixPath, covered: Sequence[str], machine: Machine) -> list[str]:
    """Return paths that cover the same files, except those at or below `root`."""
    paths = list(covered)
    # For /srv/a/docker: replace /srv by its entries, then /srv/a by its entries, then drop the root.
    for parent in map(str, reversed(root.parents)):
        if parent in paths:
            paths.remove(parent)
            command = f"find {shlex.quote(parent)} -mindepth 1 -maxdepth 1 -print0"
            paths += machine.shell.quietly(command).split("\0")[:-1]
    return [each for each in paths if not PurePosixPath(each).is_relative_to(root)]
