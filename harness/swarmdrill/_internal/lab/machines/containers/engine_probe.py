"""Probe an engine's component versions and test a daemon.json, in a container of the node image without a lab."""

import hashlib
import json
from collections.abc import Mapping
from dataclasses import dataclass

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.host.host import Host
from swarmdrill._internal.lab.machines.build import releases
from swarmdrill._internal.lab.machines.containers import privilege_probe
from swarmdrill._internal.lab.machines.daemon_json import DATA_ROOT_KEYS, adapt_for_lab

PROBE_SECONDS = 120
_DATA_ROOT = "/var/lib/docker"
# Reporting a version needs neither networking nor image layers.
_VERSION_SCRIPT = """dockerd --bridge=none --iptables=false --storage-driver=vfs --data-root=/tmp/data > /tmp/log 2>&1 &
until docker version --format '{{json .Server}}' > /tmp/told 2> /dev/null; do
    kill -0 $! 2> /dev/null || { tail -n 3 /tmp/log >&2; exit 1; }
    sleep 0.1
done
cat /tmp/told"""
# Every engine parses its configuration before it checks for root. `--validate` exists only from Docker 23 on.
_PARSE_SCRIPT = 'printf %s "$DAEMON_JSON" > /tmp/daemon.json; dockerd --config-file=/tmp/daemon.json 2>&1'
_ROOT_CHECK_ERROR = "needs to be started with root"
_NOBODY_UID = "65534"
# Storage drivers, log options and swarm mode are checked only by an engine that really starts.
# The script prints `_FORMED` if it created a swarm, or `_REFUSED` and the last line of Docker's error. It fails if a
# signal killed dockerd (status 128 or more), which says nothing about the configuration.
_FORMED, _REFUSED = "formed", "refused: "
_SWARM_INIT_SCRIPT = f"""mount -o remount,rw /sys 2> /dev/null
printf %s "$1" > /tmp/daemon.json
dockerd --config-file=/tmp/daemon.json > /tmp/log 2>&1 &
refused() {{ echo "{_REFUSED}$(grep . "$1" | tail -n 1)"; exit; }}
until [ -S /run/docker.sock ] && docker version > /dev/null 2>&1; do
    kill -0 $! 2> /dev/null || {{ wait $!; [ $? -lt 128 ] || exit 1; refused /tmp/log; }}
    sleep 0.1
done
docker swarm init --advertise-addr=127.0.0.1 > /dev/null 2> /tmp/init || refused /tmp/init
echo {_FORMED}"""


@dataclass(frozen=True)
class EngineComponents:
    """The versions of an engine's containerd and runc, and the range of API versions that it supports."""

    containerd: str
    runc: str
    oldest_api: str
    newest_api: str


def probe_components(image: str, host: Host) -> EngineComponents:
    """Start the image's engine and return its component versions, cached per image. Raises LabBroken."""
    cache_file = releases.engines_directory() / f"parts-{hashlib.sha256(image.encode()).hexdigest()[:12]}.json"
    if not cache_file.exists():
        privileges = (*privilege_probe.node_run_arguments(image, host), "--cgroupns=private")
        output = host.docker(*_run_arguments(*privileges, image, "sh", "-c", _VERSION_SCRIPT), timeout=PROBE_SECONDS)
        cache_file.parent.mkdir(parents=True, exist_ok=True)
        cache_file.write_text(output, encoding="utf-8")
    server = json.loads(cache_file.read_bytes())
    versions: Mapping[str, str] = {each["Name"]: each["Version"] for each in server["Components"]}
    return EngineComponents(
        containerd=versions.get("containerd", "?"),
        runc=versions.get("runc", "?"),
        newest_api=server.get("ApiVersion") or server["APIVersion"],  # client 29.0.0 uses the second spelling
        oldest_api=server["MinAPIVersion"],
    )


def try_daemon_json(image: str, host: Host, daemon_json: str, version: str = "") -> str:
    """Start the image's engine with a configuration and initialise a swarm. Return its error, or an empty string.

    Keys that a lab drops as host-specific for Docker `version` are parsed but not applied. Raises LabBroken if the
    engine fails without the configuration too, or gives no answer.
    """
    if error := _find_config_parse_error(image, host, daemon_json):
        return error
    config = adapt_for_lab(daemon_json, version).applied_settings
    probe_config = {key: _DATA_ROOT if key in DATA_ROOT_KEYS else value for key, value in config.items()}
    error = _find_swarm_init_error(image, host, json.dumps(probe_config))
    default_error = _find_swarm_init_error(image, host, "{}") if error else ""  # is the configuration to blame?
    if default_error:
        raise LabBroken(message("{image} cannot run a swarm on this host: {error}", image=image, error=default_error))
    return error


def _find_swarm_init_error(image: str, host: Host, daemon_json: str) -> str:
    options = (*privilege_probe.node_run_arguments(image, host), "--cgroupns=private", f"--volume={_DATA_ROOT}")
    # `timeout` ends the container if the client is killed. coreutils 9.10's `timeout` fails as PID 1, hence `sh`.
    with_timeout = ("sh", "-c", f'timeout {PROBE_SECONDS} "$@"; exit $?', "sh")
    arguments = _run_arguments(*options, image, *with_timeout, "sh", "-c", _SWARM_INIT_SCRIPT, "sh", daemon_json)
    answer = host.docker(*arguments, timeout=PROBE_SECONDS)
    if answer != _FORMED and not answer.startswith(_REFUSED):
        raise LabBroken(message("the configuration check in {image} produced no output", image=image))
    return "" if answer == _FORMED else answer.removeprefix(_REFUSED)


def _find_config_parse_error(image: str, host: Host, daemon_json: str) -> str:
    """Return dockerd's error for the file, if any. It runs as nobody, so a valid file gets as far as the root check."""
    # Pass the file in the environment: it may contain passwords, which must not show in a process list.
    options = (f"--user={_NOBODY_UID}", "--env=DAEMON_JSON")
    command = host.docker_command(*_run_arguments(*options, image, "sh", "-c", _PARSE_SCRIPT))
    result = host.run(command, timeout=PROBE_SECONDS, more={"DAEMON_JSON": daemon_json})
    if _ROOT_CHECK_ERROR in result.stdout:
        return ""
    if not result.stdout.strip():
        raise LabBroken(message("the configuration check in {image} produced no output", image=image), result.stderr)
    return result.stdout.strip().splitlines()[-1].replace("/tmp/daemon.json", "daemon.json")


def _run_arguments(*arguments: str) -> tuple[str, ...]:
    return ("run", "--rm", "--network=none", "--pull=never", *privilege_probe.PROBE_LABEL_ARGS, *arguments)
