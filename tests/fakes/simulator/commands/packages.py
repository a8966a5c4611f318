"""Docker's packages on the simulated nodes. An installed version runs from the engine's next start."""

import json
import time
from collections.abc import Callable
from pathlib import Path

from fakes.simulator.commands.project import Project
from fakes.simulator.commands.transfers import add_transfer_commands
from fakes.simulator.daemon import IMAGE, SETTINGS, Daemon
from fakes.simulator.files import File
from fakes.simulator.handlers import Command
from fakes.task_files import task_files
from swarmdrill._internal.commands.upgrade.procedure import apt_mirror, nodes
from swarmdrill._internal.lab.machines.build import packages

INSTALL = r".*apt-get install .*confold docker\.io=(\S+)"


class Packages:
    """Simulates apt and dpkg, and the other commands that only an upgrade sends."""

    def __init__(self, project: Project) -> None:
        self.history: list[tuple[str, str]] = []  # each change of an engine: the machine and its new version
        self.effects: dict[str, Callable[[Daemon], object]] = {}  # by version: what a change to it does to a node
        self.held: list[str] = []  # the packages that apt holds on every node
        self.offered: dict[str, list[str]] = {}  # each package's versions on the lab's mirror
        self.missing_files: list[str] = []  # what that mirror was asked for in vain
        self.rebooted: list[str] = []
        self.not_enabled: set[str] = set()  # the machines on which Docker does not start at boot
        self._installed: dict[str, str] = {}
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
        handlers.add("apt-mark showhold", lambda _: "\n".join(self.held))
        handlers.reply(r"apt-mark (un)?hold .*")
        handlers.reply(r"for file in .* Package; done", "docker.io\n")
        handlers.reply(r"tail \S+ \S+/free-networks.output .*")
        handlers.reply(r"docker volume ls --cluster .*")
        handlers.reply(r"dpkg-query .*", "docker.io\n")
        handlers.reply(r"systemctl daemon-reload|systemctl restart containerd|! mountpoint .*")
        handlers.reply(r"systemctl disable .* swarmdrill-workload.service")
        handlers.reply(r"rm -f \S+free-networks.service; .*|touch /run/swarmdrill-\S+|trap 'kill .*|kill -STOP .*")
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
