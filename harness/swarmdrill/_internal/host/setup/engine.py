"""Choose (pin) the host's Docker client, start its Docker Engine if necessary, and stop one that setup started."""

import shlex
import time
from contextlib import suppress
from pathlib import Path

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import suggest_command
from swarmdrill._internal.host import address, client, inotify, tools
from swarmdrill._internal.host.engine import MINIMUM_VERSION, check_engine_version, query_engine
from swarmdrill._internal.host.host import Host
from swarmdrill._internal.host.services import ServiceAnswer
from swarmdrill._internal.host.setup import apt, service, steps, sudo
from swarmdrill._internal.host.setup.daemon import Daemon

STATE_SUBDIRECTORY = "engine"
CONTAINERD_PID_FILE = Path("/run/docker/containerd/containerd.pid")
PROC = Path("/proc")
_STOP_SECONDS = 90
_POLL_SECONDS = 0.2
_SERVICE_NAME = message("the Docker Engine")
# Starts dockerd through sudo where there is no systemd. Like a unit, it then belongs to the system, not to a checkout.
_START_DETACHED = (
    ("setsid", "--wait", "sh", "-c", "cd /; dockerd >>/var/log/docker.log 2>&1 </dev/null &"),
    (
        "sh",
        "-c",
        "for _ in $(seq 60); do docker version >/dev/null 2>&1 && exit; sleep 1; done; "
        "tail /var/log/docker.log; exit 1",
    ),
)


def pin_client() -> None:
    """Link to the first Docker client in PATH that is new enough, so that all later commands use that one.

    Raises StepFailed if there is none, and UserMustAct if a file already has the link's path.
    """
    clients = client.find_suitable_clients()
    if not clients:
        raise steps.StepFailed(message("docker --version\n  no working Docker client of a supported version was found"))
    link = client.pin_path()
    if link.exists() and not link.is_symlink():
        problem = message("{link} was not created by setup: move it, or use another --state-dir", link=link)
        raise steps.UserMustAct(problem)
    path, version = clients[0].path, clients[0].version
    if others := [f"{each.path} {each.version}" for each in clients[1:]]:
        step = steps.step(
            "use {path} {version} as the Docker client; also found: {others:,}",
            path=path,
            version=version,
            others=others,
        )
    else:
        step = steps.step("use {path} {version} as the Docker client", path=path, version=version)
    with step:
        link.parent.mkdir(parents=True, exist_ok=True)
        link.unlink(missing_ok=True)
        link.symlink_to(path)


def start(host: Host, daemon: Daemon | None = None) -> None:
    """Ensure that the host's engine responds, starting the local one if necessary.

    Without systemd, dockerd is run directly, because Debian's /etc/init.d/docker raises a limit that needs
    CAP_SYS_RESOURCE, which a sandbox lacks. Raises UserMustAct if the user may not start or use the engine, and
    StepFailed if it does not come up.
    """
    answer = query_engine(host)
    if answer.is_access_denied:
        answer = _grant_access(host)
    if not answer.error:  # it already runs, so only its version is left to check
        if tools.parse_version(answer.version) < MINIMUM_VERSION:
            too_old = check_engine_version(host).problem
            raise steps.UserMustAct(message("upgrade this host's Docker Engine: {problem}", problem=too_old))
        return
    if not host.uses_default_socket:  # setup can start only the engine at the default socket
        problem = message(
            "the engine at {address} does not answer ({error}): start it, or select the local engine ({usual})"
            " with --docker-host, DOCKER_HOST or the Docker context",
            address=host.engine,
            error=answer.error,
            usual=address.DEFAULT_SOCKET,
        )
        raise steps.UserMustAct(problem)
    dockerd_pid = find_dockerd_pid()
    if dockerd_pid is None:  # a second dockerd would take over the files of one that is not responding yet
        service.start(_SERVICE_NAME, ["docker"], lambda: _launch(_daemon_or_default(daemon), host), _START_DETACHED)
    with steps.step("wait for the Docker Engine to answer"):
        answer = _wait_for_engine(host, service.START_SECONDS)
    if answer.is_access_denied:
        answer = _grant_access(host)
    if answer.error:
        situation = message("the engine was started")
        if dockerd_pid is not None:
            situation = message("dockerd is already running (process {process})", process=dockerd_pid)
        problem = message(
            "docker version\n  {who} but did not answer within {seconds} s ({error}): check its log "
            "(`journalctl --unit docker`, or where it was started), then run `{setup}` again",
            who=situation,
            seconds=service.START_SECONDS,
            error=answer.error,
            setup=suggest_command("setup"),
        )
        raise steps.StepFailed(problem)


def list_root_changes(host: Host) -> list[sudo.RootChange]:
    """Return what `start` will have to do as root, once Docker is installed."""
    answer = query_engine(host)
    if not answer.error or not host.uses_default_socket:
        return []
    if answer.is_access_denied:
        return _access_changes()
    start_engine = service.start_change(_SERVICE_NAME, ["docker"], _START_DETACHED)
    return [start_engine] if sudo.has_group("docker") else [start_engine, *_access_changes()]


def _access_changes() -> list[sudo.RootChange]:
    # A new group applies from the next login. Owning the socket gives the same access to the shell that is open now.
    user, socket = sudo.user_name(), address.DEFAULT_SOCKET.removeprefix("unix://")
    description = message("make {user} the owner of {socket}, so that no new login is needed", user=user, socket=socket)
    return [sudo.join_group("docker"), sudo.RootChange(description, [("chown", user, socket)])]


def _grant_access(host: Host) -> ServiceAnswer:
    """Let this user use the local engine, and return its answer. Raises UserMustAct or StepFailed."""
    sudo_prefix = apt.root_prefix()
    if host.uses_default_socket and sudo_prefix is None:
        raise apt.root_needed_error(sudo.command_line(_access_changes()))
    if host.uses_default_socket and sudo_prefix:
        for change in _access_changes():
            change.apply(sudo_prefix)
    answer = query_engine(host)
    if answer.is_access_denied:
        problem = message(
            "The engine at {address} refuses this user ({error}). Ask its administrator for access.",
            address=address.redact_address(host.engine),
            error=answer.error,
        )
        raise steps.UserMustAct(problem)
    return answer


def find_dockerd_pid() -> int | None:
    """Return the PID of a dockerd in this PID namespace, which excludes those in containers, or None."""
    with suppress(OSError):
        own_namespace = (PROC / "self" / "ns" / "pid").readlink()
        for path in PROC.glob("[0-9]*/comm"):
            with suppress(OSError):  # it ended meanwhile, or it is another user's
                name = path.read_text(encoding="utf-8").strip()
                if name == "dockerd" and (path.parent / "ns" / "pid").readlink() == own_namespace:
                    return int(path.parent.name)
    return None


def _wait_for_engine(host: Host, seconds: float) -> ServiceAnswer:
    """Poll the engine for up to `seconds` and return its last answer. A started service may not be listening yet."""
    deadline = time.monotonic() + seconds
    answer = query_engine(host)
    while answer.error and not answer.is_access_denied and time.monotonic() < deadline:
        time.sleep(_POLL_SECONDS)
        answer = query_engine(host)
    return answer


def started_by_us(daemon: Daemon | None = None) -> bool:
    """Whether a dockerd that this checkout's setup started directly is running. A systemd unit does not count."""
    return _daemon_or_default(daemon).pid() is not None


def stop(daemon: Daemon | None = None) -> bool:
    """Stop the dockerd that this checkout's setup started; return whether it ran. Raises StepFailed after 90 s."""
    return _daemon_or_default(daemon).stop(timeout=_STOP_SECONDS)


def dockerd_daemon(program: str, state_dir: Path | None = None) -> Daemon:
    """Return the `Daemon` that describes this checkout's dockerd, without starting it."""
    state_dir = state_dir or locations.state_directory() / STATE_SUBDIRECTORY
    # Use a separate PID file: dockerd refuses to start if a stale default one names a PID that has been reused.
    return Daemon(program, state_dir, arguments=(f"--pidfile={state_dir / 'docker.pid'}",))


def _daemon_or_default(daemon: Daemon | None) -> Daemon:
    return daemon or dockerd_daemon(tools.find_program("dockerd") or "dockerd")


def _launch(daemon: Daemon, host: Host) -> None:
    (daemon.state_dir / "docker.pid").unlink(missing_ok=True)
    remove_stale_containerd_pid(CONTAINERD_PID_FILE)
    daemon.start(lambda: not query_engine(host).error, timeout=service.START_SECONDS)


def remove_stale_containerd_pid(pid_file: Path) -> None:
    """Remove containerd's PID file if that process is gone or is now another program.

    dockerd assumes that any process with that PID is its containerd, and waits for it in vain (moby,
    libcontainerd/supervisor/remote_daemon.go). The file survives a reboot if /run is not a tmpfs.
    """
    with suppress(FileNotFoundError, ValueError, PermissionError):
        pid = int(pid_file.read_text(encoding="ascii"))
        comm_file = Path(f"/proc/{pid}/comm")
        if not comm_file.exists() or comm_file.read_text(encoding="utf-8").strip() != "containerd":
            pid_file.unlink()


def inotify_change() -> sudo.RootChange:
    # Write the file directly, because a host may lack sysctl(8).
    line = f"echo {inotify.RECOMMENDED_LIMIT} > {shlex.quote(str(inotify.LIMIT_FILE))}"
    description = message("allow {number} inotify instances until the next reboot", number=inotify.RECOMMENDED_LIMIT)
    return sudo.RootChange(description, [("sh", "-c", line)])


def raise_inotify_limit() -> None:
    """Raise the host's inotify instance limit until the next reboot, to allow many labs. Raises StepFailed."""
    change = inotify_change()
    manual_command = sudo.command_line([change])
    if (prefix := apt.root_prefix()) is None:  # None: neither root nor able to use sudo
        raise steps.StepFailed(message("root is needed: {command}", command=manual_command))
    if prefix:  # not root, so use sudo
        change.apply(prefix)
        return
    with steps.step("{text}", text=change.description):
        try:
            inotify.LIMIT_FILE.write_text(f"{inotify.RECOMMENDED_LIMIT}\n", encoding="ascii")
        except OSError as problem:
            file, why = inotify.LIMIT_FILE, str(problem.strerror)
            reason = message("{command}\n  {file}: {problem}", command=manual_command, file=file, problem=why)
            raise steps.StepFailed(reason) from problem
