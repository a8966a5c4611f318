"""The lab's SFTP and S3 servers as the destination of a `BackupShell`."""

from fakes.simulator.commands.faults import NO_SPACE, READ_ONLY, BackupShell
from fakes.simulator.commands.project import Project
from fakes.simulator.files import ShellError
from fakes.simulator.handlers import Command
from swarmdrill._internal.execution import servers

_SETTINGS = {"sftp": {"host": "backup.example"}, "s3": {"endpoint": "https://s3.example", "buckets": ["dumps"]}}
_DIRECTORIES = {"sftp": "/home/backup", "s3": "/buckets"}


def use_server(project: Project, shell: BackupShell, kind: str) -> dict[str, object]:
    """Move the shell's destination to the server, and return the drill's `servers`."""
    disk, directory = project.world.daemons["client"].files, _DIRECTORIES[kind]
    disk.make_folder(directory)
    shell.storage, shell.destination = disk, directory

    def mirror(command: Command) -> None:
        action, copy = command.match.groups()
        source, target = (directory, copy) if action == "pull" else (copy, directory)
        if target in disk:
            disk.remove(target)
        disk.copy(source, target)

    def connect(_: Command) -> None:
        if shell.write_error:
            raise ShellError("Connection refused")

    def set_quota(command: Command) -> None:
        shell.write_error = NO_SPACE if "readOnly" in command.stdin else ""

    project.patch.setattr(servers, "provide_servers", lambda *_: None)
    project.patch.setattr(servers.packages, "require_apt", lambda: None)
    project.patch.setattr(servers.s3, "require_available", lambda: None)
    handlers = project.handlers
    handlers.reply("echo ~backup", directory)
    handlers.reply(r"getent ahostsv4 \S+", "10.213.0.10")
    handlers.reply("curl .* --request (POST|DELETE) .*")
    handlers.add(r"curl .* \|\| echo rejected", lambda _: shell.write_error)
    handlers.perform(r"curl .*/filer\.conf", set_quota)
    handlers.perform(r".*backup-files (pull|push) \S+ (\S+)", mirror)
    handlers.perform("iptables -w -I .*conntrack.*", lambda _: setattr(shell, "write_error", READ_ONLY))
    handlers.perform("iptables -w -D .*conntrack.*", lambda _: setattr(shell, "write_error", ""))
    handlers.perform("timeout 5 bash .*/dev/tcp/.*", connect)
    return {kind: _SETTINGS[kind]}
