"""A backup of a simulated production swarm, and the commands with which `verify --drill` restores and reads it."""

import json
import shutil
import time
from pathlib import Path
from types import SimpleNamespace
from zlib import crc32

from fakes.simulator.commands.project import Project
from fakes.simulator.commands.transfers import pack, unpack
from fakes.simulator.daemon import PACE, volume_path
from fakes.simulator.docker.client import Refused
from fakes.simulator.files import File
from fakes.simulator.handlers import Command, Handlers
from fakes.simulator.state_directory import SWARM
from swarmdrill._internal.agent.file_list import is_ignored
from swarmdrill._internal.lab.machines.containers.provider import Containers

BACKUP = Path("backup/manager1")
VOLUME = volume_path("app_data")
FILE_TIME = 1_000_000_000  # the modification time of every restored file


class RealBackup:
    """Backs up manager1 to the directory `backup`. The step `./unpack ARCHIVE DIRECTORY` restores an archive."""

    def __init__(self, project: Project) -> None:
        self._project = project
        self._created_at: dict[str, float] = {}  # when the files of each directory were unpacked
        project.patch.setattr(Containers, "require", lambda _: None)
        project.patch.setattr(Containers, "storage_directories", lambda _: [project.directory])
        project.patch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=10**11))
        project.provider.host.docker = self._run_on_host
        handlers = project.handlers
        handlers.reply(r"(cat|mkdir) .*swarmdrill-identity.*|docker service logs .*")
        handlers.reply(r"tail \S+ \S+/watch-containers\.output .*")
        # The newest file of each of the first patterns is opened.
        handlers.reply(r"tail \S+ \S+/watch-opens\.output .*", "ready\n0\n1\n")
        handlers.add(r"cd ~ && realpath --canonicalize-missing -- (\S+)", lambda command: command.match[1])
        handlers.perform(r"\./unpack (\S+) (\S+)", self._unpack)
        handlers.perform(r"sleep (\d+)", lambda command: project.world.sleep(int(command.match[1]) / PACE))
        handlers.add(r"find -H (\S+) .* awk -v lifetimes='([^']*)' .*", self._classify_files)
        handlers.add(
            r"find -H (\S+) .* -newermt .*", lambda command: str(FILE_TIME) if _measure(command) != "0" else ""
        )
        # No file is older than the lab, and the lab writes no backup of its own.
        handlers.reply(r"find -H .* \| sort -u|awk 'FILENAME .*|\[ ! -e \S+ \] \|\| find .* -delete")
        handlers.add(r"cd / && realpath --zero --canonicalize-missing -- (\S+)", lambda command: command.match[1])
        handlers.add(r".* -m agent list .*", _list_files)
        handlers.add(r"du --summarize --bytes --dereference-args (\S+) .*", _measure)
        add_image_commands(handlers)

    def take(self, users: str) -> None:
        """Write the archives `state`, of the running swarm, and `data`, of a volume with the file `users`."""
        daemon = self._project.world.daemons["manager1"]
        daemon.save()
        BACKUP.mkdir(parents=True, exist_ok=True)
        (BACKUP / "state").write_text(pack(daemon.files.below(SWARM)), encoding="ascii")
        (BACKUP / "data").write_text(pack({"users": File.of(users)}), encoding="ascii")

    def _run_on_host(self, *argv: str, **_: object) -> str:
        if argv[0] == "run":  # the helper container that mounts or copies the backup
            assert self._project.provider.is_isolated, "a real backup has entered an open lab"
            target = argv[-1].removeprefix("/proc/1/root")
            for path in BACKUP.iterdir():
                self._project.world.daemons["manager1"].files.write(f"{target}/{path.name}", File.of(path.read_bytes()))
            return "" if "cp" in argv else "mounted"
        return ""

    def _unpack(self, command: Command) -> None:
        archive, directory = command.match.groups()
        unpack(command.daemon.files.read(archive).content.decode(), command.daemon.files, f"{directory}/")
        self._created_at[directory] = time.time()

    def _classify_files(self, command: Command) -> str:
        """Print 0 for no files, 1 for files that were created within one of the lifetimes, and otherwise 2."""
        if _measure(command) == "0":
            return "0"
        created_at = self._created_at.get(command.match[1], 0.0)
        limits = [float(each) for each in command.match[2].split()]
        lifetimes = zip(limits[::2], limits[1::2], strict=True)
        return "1" if any(start <= created_at <= end for start, end in lifetimes) else "2"


def add_image_commands(handlers: Handlers) -> None:
    handlers.perform(r"docker image inspect \S+ -- (\S+)", _require_image)
    handlers.perform(r"docker tag -- \S+ (\S+)", lambda command: command.daemon.images.add(command.match[1]))


def _measure(command: Command) -> str:
    disk, path = command.daemon.files, command.match[1]
    return str(sum(file.size for file in disk.below(path).values()) if path in disk else 0)


def _list_files(command: Command) -> str:
    disk, request = command.daemon.files, json.loads(command.stdin)
    files = disk.below(request["path"]) if request["path"] in disk else {}
    listed = [(f"/{name}", file.size, crc32(file.content) * request["checksums"]) for name, file in files.items()]
    return json.dumps([file for file in listed if file[1] and not is_ignored(file[0], request["ignore"])])


def _require_image(command: Command) -> None:
    if command.match[1] not in command.daemon.images:
        raise Refused(f"No such image: {command.match[1]}")
