"""Docker's packages on the simulated nodes. An installed version runs from the engine's next start."""

import json
import time
from collections.abc import Callable
from pathlib import Path

from fakes.simulator.commands.project import Project
from fakes.simulator.commands.transfers import add_transfer_commands
from fakes.simulator.daemon import IMAGE, SETTINGS, Daemon
from fakes.simulator.files import File, ShellError
from fakes.simulator.handlers import Command
from fakes.simulator.shell.dispatch import run
from fakes.simulator.state_directory import SWARM
from fakes.task_files import task_files
from swarmdrill._internal.commands.upgrade.procedure import apt_mirror, nodes
from swarmdrill._internal.lab.machines.build import packages

INSTALL = r".*apt-get install .*confold docker\.io=(\S+)"
CHECK_SAVED = r"bash -ec '\n.*echo Ready\.\n'"


class Packages:
    """Simulates apt and dpkg, and the other commands that only an upgrade sends."""

    def __init__(self, project: Project) -> None:
        self.history: list[tuple[str, str]] = []  # each change of an engine: the machine and its new version
        self.effects: dict[str, Callable[[Daemon], object]] = {}  # by version: what a change to it does to a node
        self.pasted: list[str] = []  # the blocks of the ticket that the nodes have run
        self.asked_to_reboot: list[str] = []
        self.offered: dict[str, list[str]] = {}  # each package's versions on the lab's mirror
        self.missing_files: list[str] = []  # what that mirror was asked for in vain
        self.rebooted: list[str] = []
        self.not_enabled: set[str] = set()  # the machines on which Docker does not start at boot
        self._installed: dict[str, str] = {}
        self._saved: dict[str, str] = {}
        self._world = project.world
        project.patch.setattr(nodes, "provide_mirror", lambda *_: None)
        project.patch.setattr(apt_mirror, "find_failures", lambda _: [])
        project.patch.setattr(apt_mirror, "list_missing_files", lambda _: self.missing_files)
        project.patch.setattr(apt_mirror, "list_versions", lambda _, name: self.offered.get(name, []))
        project.patch.setattr(packages, "download_engine_packages", lambda _: [Path("docker.deb")])
        handlers = project.handlers
        add_transfer_commands(handlers)
        handlers.reply(r"mkdir -p (/var/cache/swarmdrill/\S+); ls \1", "docker.deb\n")
        handlers.reply(r"\S+ apt-get install .* (--simulate \S+|--fix-broken)|dpkg --unpack .*")
        handlers.add(r"set -- /var/cache/swarmdrill/(\S+)\n.*", lambda command: f"docker.io={command.match[1]} ")
        handlers.perform(r"(?:export APT_CONFIG=\S+\n)?(bash -ec '\n.*echo Saved\.\n')", self._save)
        handlers.reply(r"(?:export APT_CONFIG=\S+\n)?set -- /var/local/.*")
        handlers.perform(CHECK_SAVED, lambda command: self.pasted.append(command.match[0]))
        handlers.add(r"bash -ec '\n.*echo Installed\.\n'", self._install_saved)
        handlers.reply(r"""bash -ec '|'|cd "\$\(data-root\)"|rm -rf swarm-backup\.new|dockerd=.*|\(trap "kill .*""")
        handlers.perform(r"rm -rf swarm-backup; mv .*", self._copy_state)
        handlers.add(r'test -d "\$\(data-root\)/swarm-backup" && (?:echo Ready\.|(.*))', self._run_rest)
        handlers.add(r'cd "\$\(data-root\)" && (?:test -d \S+ && )?rm -rf swarm && cp .*', self._restore_state)
        handlers.perform(
            r"echo .* > /var/run/reboot-required;.*", lambda command: self.asked_to_reboot.append(command.daemon.name)
        )
        handlers.reply(r"tail \S+ \S+/free-networks.output .*")
        handlers.reply(r"docker volume ls --cluster .*")
        handlers.reply(r"dpkg-query .*", "docker.io\n")
        handlers.reply(r"systemctl daemon-reload|systemctl restart containerd|! mountpoint .*")
        handlers.reply(r"systemctl disable .* swarmdrill-workload.service")
        handlers.reply(r"rm -f \S+free-networks.service; .*|touch /run/swarmdrill-\S+")
        handlers.reply(r"systemctl is-system-running.*", "running\n")
        handlers.add(r"\[ ! -e /run/swarmdrill-\S+ \] \|\| echo old", self._report_marker)
        handlers.add(r"! systemctl is-failed --quiet docker .*", _read_start_error)
        handlers.perform("systemctl reboot", self._reboot)
        handlers.perform(r"apt-get install docker.io=(\S+)", self._install)
        handlers.perform(INSTALL, self._install)
        handlers.add(r"systemctl start docker.*", self._switch_version)
        handlers.perform(r"systemd-run .*swarmdrill-spare .*", lambda command: project.world.start(command.daemon))
        handlers.add(r"since=\S+\nsystemctl is-active .*", _list_images)
        handlers.add(r"docker images --format .*", _list_image_ids)
        handlers.add("read-tasks (.*)", _read_tasks)
        handlers.perform("load-workload", lambda command: command.daemon.images.add(IMAGE))
        handlers.perform(f"mkdir -p /etc/docker; cat > {SETTINGS}", _configure)
        handlers.perform(f"rm -f {SETTINGS}", lambda command: command.daemon.files.remove(SETTINGS))

    def _install(self, command: Command) -> None:
        self._installed[command.daemon.name] = command.match[1]

    def _save(self, command: Command) -> None:
        self.pasted.append(command.match[1])
        self._saved[command.daemon.name] = command.daemon.version

    def _install_saved(self, command: Command) -> str:
        self.pasted.append(command.match[0])
        self._run(command, "systemctl stop docker.socket docker")
        try:
            self._run(command, f"apt-get install --force-confold docker.io={self._saved[command.daemon.name]}")
        finally:
            self._run(command, "systemctl start docker || systemctl is-failed --quiet docker")
        return "Installed.\n"

    def _copy_state(self, command: Command) -> None:
        self._run(command, f"rm -rf {SWARM}-backup && cp -a {SWARM} {SWARM}-backup")

    def _restore_state(self, command: Command) -> str:
        return self._run(command, f"rm -rf {SWARM} && cp -a {SWARM}-backup {SWARM}")

    def _run_rest(self, command: Command) -> str:
        return self._run(command, command.match[1] or "true")

    def _run(self, command: Command, line: str) -> str:
        result = run(self._world, command.daemon, line)
        if result.exit_status:
            raise ShellError(result.stderr)
        return result.stdout

    def _reboot(self, command: Command) -> None:
        self.rebooted.append(command.daemon.name)
        command.daemon.stop(self._world.now)
        self._world.sleep(1)
        if command.daemon.name not in self.not_enabled:
            self._switch_version(command)
            self._world.start(command.daemon)

    def _report_marker(self, command: Command) -> str:
        return "" if command.daemon.name in self.rebooted else "old\n"

    def _switch_version(self, command: Command) -> None:
        daemon = command.daemon
        if not daemon.runs and (version := self._installed.pop(daemon.name, "")):
            daemon.version, daemon.exchanged = version, version > daemon.version
            self.history.append((daemon.name, version))
            if effect := self.effects.get(version):
                effect(daemon)


def _read_start_error(command: Command) -> str:
    return command.daemon.log.splitlines()[-1] if command.daemon.state == "failed" else ""


def _configure(command: Command) -> None:
    command.daemon.files.write(SETTINGS, File.of(command.stdin))


def _read_tasks(command: Command) -> str:
    return json.dumps(dict.fromkeys(command.match[1].split(), task_files()))


def _list_images(command: Command) -> str:
    daemon = command.daemon
    images = [{"RepoTags": [name]} for name in daemon.images]
    info = {"Driver": "overlay2", "ServerVersion": daemon.version, "DockerRootDir": "/var/lib/docker"}
    return json.dumps([images, info, 0, str(time.time())]) if daemon.runs else ""


def _list_image_ids(command: Command) -> str:
    return "".join(json.dumps({"ID": name}) + "\n" for name in command.daemon.images)
