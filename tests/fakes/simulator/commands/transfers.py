"""Commands that list, download, upload and damage a backup's files. An archive is a JSON document."""

import json
import shlex
from collections.abc import Mapping

from fakes.simulator.files import File, FileSystem
from fakes.simulator.handlers import Command, Handlers

_EACH_PATH = r"for path in ([^;]*); do "
_BACKUP_FILES = r"cat > \S+ && python3 -IS /run/swarmdrill-backup-files "


def add_transfer_commands(handlers: Handlers) -> None:
    handlers.add(r"readlink -mz -- (.*)", lambda command: "".join(f"{path}\0" for path in _paths(command)))
    handlers.add(_EACH_PATH + r"if \[ -d .*", _list_directories)
    handlers.add(_EACH_PATH + r".* -exec stat .*", _stat)
    handlers.perform(_EACH_PATH + r".* -delete; done", _empty)
    handlers.perform(r"if \[ -d (\S+) \] && .* -mindepth 1 -delete; else .*", _empty)
    handlers.add(rf"cd / && found=\(\); {_EACH_PATH}.*", lambda command: pack(_files(command)))
    handlers.perform(r"tar --extract --gzip --preserve.*", lambda command: unpack(command.stdin, command.daemon.files))
    handlers.add(_BACKUP_FILES + "list (.*)", _list_with_digests)
    handlers.perform(_BACKUP_FILES + "truncate (.*)", _truncate)


def pack(files: Mapping[str, File]) -> str:
    return json.dumps({path: [file.content.hex(), file.size] for path, file in files.items()}) if files else ""


def unpack(archive: str, disk: FileSystem, prefix: str = "") -> None:
    for path, (content, size) in json.loads(archive).items():
        disk.write(prefix + path, File(bytes.fromhex(content), size))


def _paths(command: Command) -> list[str]:
    return shlex.split(command.match[1])


def _directories(command: Command) -> list[str]:
    return [path for path in _paths(command) if command.daemon.files.is_folder(path)]


def _files(command: Command) -> dict[str, File]:
    disk = command.daemon.files
    return {f"{path}/{name}": file for path in _directories(command) for name, file in disk.below(path).items()}


def _list_directories(command: Command) -> str:
    return "".join(f"{path}\0" for path in _directories(command))


def _stat(command: Command) -> str:
    return "".join(f"{file.size} 0 {file.digest} {path}\0" for path, file in _files(command).items())


def _list_with_digests(command: Command) -> str:
    """Files have no times, so only one with new content counts as written."""
    return json.dumps([[path, file.size, file.digest, 0, file.mode] for path, file in _files(command).items()])


def _empty(command: Command) -> None:
    for path in _directories(command):
        command.daemon.files.remove(f"{path}/*")


def _truncate(command: Command) -> None:
    for path in _paths(command):
        file = command.daemon.files.read(path)
        command.daemon.files.write(path, file.cut(len(file.content) // 2))
