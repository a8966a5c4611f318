"""Shell commands that copy, remove, list, corrupt and archive files."""

import gzip
import json
import re
import shlex
from base64 import b64decode, b64encode
from typing import TYPE_CHECKING

from fakes.simulator import state_directory
from fakes.simulator.daemon import Daemon
from fakes.simulator.deviations import Deviation
from fakes.simulator.files import MEGABYTE, File, ShellError
from fakes.simulator.shell.dispatch import shell_command
from swarmdrill._internal.backup.layout import SWARM_DIR

if TYPE_CHECKING:
    from fakes.simulator.simulation import Simulation


@shell_command(r"\[ -d \S+ \] \|\| \[ ! -d (\S+) \] \|\| install -d -m 777 (\S+)")
def create_directory(world: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    if match[1] == "/" or daemon.files.is_folder(match[1]):
        daemon.files.make_folder(match[2].rstrip("/"))
    return ""


@shell_command(r"(?:(?:cp -r|cp -a|rm -rf|rm -r|rm|mv|mkdir -p|test -e|test -d|ls -l|sync)\b[^;|&]*(?: && |$))+")
def file_commands(world: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    """Run simple file commands joined by `&&`."""
    for part in match[0].split(" && "):
        match shlex.split(part):
            case ["cp", _, source, target] if source.endswith("/*"):
                for name in daemon.files.names(source.removesuffix("/*")):
                    daemon.files.copy(source.replace("*", name), target.removesuffix("/"))
            case ["cp", _, source, target]:
                copy(world, daemon, source, target)
            case ["rm", "-rf", path]:
                if path in daemon.files:
                    daemon.files.remove(path)
            case ["rm", *_, path]:
                daemon.files.remove(path)
            case ["mv", source, target]:
                daemon.files.move(source, target)
            case ["mkdir", "-p", path]:
                daemon.files.make_folder(path)
            case ["test", _, path]:
                if path not in daemon.files:
                    raise ShellError("")
    return ""


def copy(world: Simulation, daemon: Daemon, source: str, target: str) -> None:
    """`cp -r`, with the active deviations applied to copies of the state directory."""
    try:
        daemon.files.copy(source, target)
    except ShellError:
        if Deviation.FULL_DISKS_GIVE_NO_REASON in world.deviations and not daemon.files.free:
            raise ShellError("") from None
        raise
    if target == SWARM_DIR:
        _deviate_after_restore(world, daemon)
    if source == SWARM_DIR:
        leader = next((each for each in world.raft.running if each.leads), None)
        state_directory.deviate_copy(daemon.files, target, leader.log if leader else None, world.deviations)
        world.volumes_kept[daemon.name] = set(daemon.volumes)
    elif target == SWARM_DIR and Deviation.COPIES_HAVE_VOLUMES in world.deviations:
        daemon.volumes |= world.volumes_kept.get(daemon.name, set())


def _deviate_after_restore(world: Simulation, daemon: Daemon) -> None:
    if Deviation.PUTTING_BACK_LOSES_A_FILE in world.deviations and state_directory.MANAGERS in daemon.files:
        daemon.files.remove(state_directory.MANAGERS)


@shell_command(r"head --bytes=(\d+) /dev/zero .* > (\S+)")
def large_file(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    daemon.files.write(match[2], File(b"x", int(match[1])))
    return ""


@shell_command(r"stat --format=%s (\S+)/\*\.snap")
def snapshot_sizes(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    return "".join(f"{file.size}\n" for file in daemon.files.below(match[1]).values())


@shell_command(r"\(ulimit -f (\d+); cp -r (\S+) (\S+)\)")
def interrupted_copy(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    daemon.files.copy(match[2], match[3], most=int(match[1]) * 1024)
    return ""


@shell_command(
    r"cd (\S+) && find \. -type f -printf '%P\\t%s\\t%m\\n' && echo && find \. -type f -exec digest-files \{\} \+"
)
def manifest(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    files = daemon.files.below(match[1])
    listed = "".join(f"{path}\t{file.size}\t{file.mode}\n" for path, file in files.items())
    return listed + "\n" + "".join(f"{file.digest}  ./{path}\n" for path, file in files.items())


@shell_command(r"cd (\S+) && find \. -type f -printf '%P\\n'")
def list_files(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    return "".join(f"{path}\n" for path in daemon.files.below(match[1]))


@shell_command(r"test ! -d (\S+) \|\| find \1 -type f -print -quit")
def find_any_file(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    return next(iter(daemon.files.below(match[1])), "") if match[1] in daemon.files else ""


@shell_command(r"ls (\S+?)(/\*\.wal)?")
def list_directory(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    names = daemon.files.names(match[1])
    if match[2]:
        return "".join(f"{match[1]}/{name}\n" for name in names if name.endswith(".wal"))
    return "".join(f"{name}\n" for name in names)


@shell_command(r"head -c (\d+) (\S+) \| base64")
def file_head(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    return b64encode(daemon.files.read(match[2]).first(int(match[1]))).decode()


@shell_command(
    r"(test -d \S+ \|\| exit 0; )?cd (\S+) && for file in \*(\S*); do .*"
    r"head --bytes=(\d+) .* gzip --fast \| base64 --wrap=0.*done"
)
def file_heads(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    """Print the name, size and first bytes of each file with the given suffix."""
    if match[1] and match[2].removesuffix("/.") not in daemon.files:
        return ""
    folder, ending = match[2].removesuffix("/."), match[3].strip("'")
    paths = {name: f"{folder}/{name}" for name in daemon.files.names(folder) if name.endswith(ending)}
    files = {name: daemon.files.read(path) for name, path in paths.items() if not daemon.files.is_folder(path)}
    return "".join(
        f"{name} {file.size} {b64encode(gzip.compress(file.first(int(match[4])), 1)).decode()}\n"
        for name, file in files.items()
    )


@shell_command(r"byte=.* dd of=(\S+) bs=1 seek=(\d+) conv=notrunc status=none")
def flip_byte(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    file, place = daemon.files.read(match[1]), int(match[2])
    content = bytearray(file.first(max(place + 1, len(file.content))))
    content[place] = 255 - content[place]
    daemon.files.write(match[1], File(bytes(content), file.size, file.mode))
    return ""


@shell_command(r"truncate --size (\d+) (\S+)")
def truncate(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    daemon.files.write(match[2], daemon.files.read(match[2]).cut(int(match[1])))
    return ""


@shell_command(r"truncate --size \$\(\(\$\(stat --format %s \S+\) / 2\)\) (\S+)")
def truncate_to_half(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    file = daemon.files.read(match[1])
    daemon.files.write(match[1], file.cut(file.size // 2))
    return ""


@shell_command(r"dd if=/dev/zero of=(\S+) bs=4096 seek=2 count=1 conv=notrunc status=none")
def zero_file(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    daemon.files.write(match[1], File.of(bytes(daemon.files.read(match[1]).size)))
    return ""


@shell_command(r"find (\S+) -mindepth 1 -maxdepth 1((?: ! -name \S+)+) -exec rm -r \{\} \+")
def remove_all_except(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    for name in set(daemon.files.names(match[1])) - set(match[2].split()):
        daemon.files.remove(f"{match[1]}/{name}")
    return ""


@shell_command(r"cat > (/etc/\S+)")
def write_file(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    daemon.files.write(match[1], File.of(stdin))
    return ""


@shell_command(r"tar --create --sparse --gzip --file=- (\S+) \| base64")
def send_archive(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    files = daemon.files.below(match[1]) if daemon.files.is_folder(match[1]) else {"": daemon.files.read(match[1])}
    archive = {path: [b64encode(file.content).decode(), file.size, file.mode] for path, file in files.items()}
    return b64encode(json.dumps(archive).encode()).decode()


@shell_command(r"rm -rf (\S+) && base64 --decode \| tar --extract --gzip --file=- --directory=/")
def receive_archive(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    if match[1] in daemon.files:
        daemon.files.remove(match[1])
    for path, (content, size, mode) in json.loads(b64decode(stdin)).items():
        daemon.files.write(f"{match[1]}/{path}".rstrip("/"), File(b64decode(content), size, mode))
    return ""


@shell_command(r"tar (?:-C (\S+) )?-czf (\S+) (\S+)")
def create_archive(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    """Simulate an archive as a directory that has the archive's name and members."""
    inside = match[3].lstrip("/")
    source = f"{match[1]}/{match[3]}" if match[1] else match[3]
    for path, file in daemon.files.below(source).items():
        daemon.files.write(f"{match[2]}/{inside}/{path}", file)
    return ""


@shell_command(r"rm -rf (\S+) && tar -C (\S+) -xzf (\S+)")
def extract_archive(world: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    daemon.files.remove(match[1])
    for path, file in daemon.files.below(match[3]).items():
        daemon.files.write(f"{match[2]}/{path}", file)
    _deviate_after_restore(world, daemon)
    return ""


@shell_command(r"set -- \$\(stat .*? truncate --size=-(\d+)M (\S+)")
def fill_disk(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    filler_bytes = daemon.files.free - int(match[1]) * MEGABYTE
    daemon.files.write(match[2], File(b"", filler_bytes))
    daemon.files.free -= filler_bytes
    return ""


@shell_command(r"cat (\S+)")
def read_file(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    return daemon.files.read(match[1]).content.decode(errors="replace")


@shell_command(r"keys=\$\(grep '\^raft-dek' (\S+)\) && echo .* \| sha256sum")
def key_digest(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    lines = [each for each in daemon.files.read(match[1]).content.splitlines() if each.startswith(b"raft-dek")]
    return f"{File.of(b''.join(lines)).digest}  -\n"


@shell_command(r"sha256sum < (\S+)")
def digest(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    return f"{daemon.files.read(match[1]).digest}  -\n"


@shell_command(r"chmod -R a\+rwX (\S+)|chown -R nobody (\S+)")
def change_permissions(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    return ""


@shell_command(r"grep --recursive --text --files-with-matches --fixed-strings --file=- (\S+)")
def grep_files(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    """List the files that contain any line of standard input."""
    words = [word.encode() for word in stdin.splitlines() if word]
    matching_paths = [
        path for path, file in daemon.files.below(match[1]).items() if any(word in file.content for word in words)
    ]
    if not matching_paths:
        raise ShellError("")
    return "".join(f"{match[1]}/{path}\n" for path in matching_paths)


@shell_command(r"find /usr/bin /usr/sbin .* -executable .*")
def list_programs(_: Simulation, daemon: Daemon, match: re.Match[str], stdin: str) -> str:
    """A simulated machine has no programs as files."""
    return ""
