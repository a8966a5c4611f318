"""Translate the optional settings of a Compose file into Engine API fields, as `docker stack deploy` does.

A malformed setting is skipped. Docker reports it at deployment, and it must not prevent the other checks.
"""

import re
import shlex
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.commands.upgrade.preflight.sources.compose_setting import Setting

_Reader = Callable[[Setting], object]
# API field -> (dotted path of the Compose setting, function that converts its value), such as
# "Dir": ("working_dir", _text). An empty path is the parent setting itself.
FieldTable = Mapping[str, tuple[str, _Reader]]
_NANOSECONDS = {"ns": 1, "us": 10**3, "ms": 10**6, "s": 10**9, "m": 60 * 10**9, "h": 3600 * 10**9}
_DURATION_PART = re.compile(r"([\d.]+)(ns|us|ms|s|m|h)")
_SIZE = re.compile(r"(?P<number>[\d.]+) ?(?P<unit>[kmgtp]?)i?b?")
_UNIT_BYTES = {"": 1, "k": 2**10, "m": 2**20, "g": 2**30, "t": 2**40, "p": 2**50}
_SHORT_PORT = re.compile(
    r"(?:.*?(?:(?P<published>\d+)(?:-\d+)?)?:)??"  # [[HOST:]PUBLISHED[-LAST]:]
    r"(?P<first_target>\d{1,5})(?:-(?P<last_target>\d{1,5}))?(?:/(?P<protocol>\w+))?"  # TARGET[-LAST][/PROTOCOL]
)


def read_fields(table: FieldTable, parent: Setting) -> dict[str, Any]:
    """Return the API fields of `table` that are set under `parent`."""
    document = {}
    for field, (path, read) in table.items():
        with suppress(UsageProblem, ValueError, OverflowError):
            setting = parent
            for key in filter(None, path.split(".")):
                setting = setting[key]
            if setting.value is None:
                continue
            value = read(setting)
            if value not in ("", [], {}):
                document[field] = value
    return document


def read_ports(port: Setting) -> list[dict[str, Any]]:
    """Return the API's ports for one entry of `ports`, which can be a range. Raises UsageProblem for a wrong mode."""
    if isinstance(port.value, dict):
        mode = port["mode"].as_choice("ingress", "host")
        return [{"Protocol": "tcp", **read_fields(_PORT, port), "PublishMode": mode}]
    match = None if isinstance(port.value, list) else _SHORT_PORT.fullmatch(port.as_text())
    if not match:  # malformed
        return [{"PublishMode": "ingress"}]
    published = int(match["published"] or 0)  # with 0, Docker chooses the port
    first, last = int(match["first_target"]), int(match["last_target"] or match["first_target"])
    common = {"Protocol": (match["protocol"] or "tcp").lower(), "PublishMode": "ingress"}
    return [
        {**common, "TargetPort": first + offset, "PublishedPort": published + offset if published else 0}
        for offset in range(max(last - first, 0) + 1)
    ]


def read_options(options: Setting) -> dict[str, str]:
    """Return a mapping, or a list of KEY=VALUE entries, as a dictionary."""
    if isinstance(options.value, list):
        entries = (each.as_text().partition("=") for each in options.as_sequence())
        return {key: value for key, _, value in entries}
    return {key: each.as_text() for key, each in options.as_mapping().items()}


def _object_of(**table: tuple[str, _Reader]) -> _Reader:
    """Return a reader for a nested API object. The keyword arguments are its `FieldTable`."""
    return partial(read_fields, table)


def _list_of(read: _Reader) -> _Reader:
    return lambda setting: [read(each) for each in setting.as_sequence()]


def _read_strings(setting: Setting) -> list[str]:
    return [each.as_text() for each in (setting.as_sequence() if isinstance(setting.value, list) else [setting])]


def _read_command(setting: Setting) -> list[str]:
    return _read_strings(setting) if isinstance(setting.value, list) else shlex.split(setting.as_text())


def _read_duration(setting: Setting) -> int:
    parts = _DURATION_PART.findall(setting.as_text())  # two in "1m30s"
    return round(sum(float(number) * _NANOSECONDS[unit] for number, unit in parts))


def _read_byte_size(setting: Setting) -> int:
    if not (match := _SIZE.fullmatch(setting.as_text().lower())):
        return setting.as_int()
    return int(float(match["number"]) * _UNIT_BYTES[match["unit"]])


def _read_environment(environment: Setting) -> list[str]:
    """Return KEY=VALUE entries. Unset variables are not added to `unresolved_settings`: most are passwords."""
    entries = read_options(replace(environment, unresolved_settings=set()))  # a throwaway set takes their names
    inherited = environment.compose.variables  # a KEY without a value takes it from these, as in Docker
    return [f"{key}={value or inherited.get(key, '')}" for key, value in sorted(entries.items())]


def _read_health_command(healthcheck: Setting) -> list[str]:
    test = healthcheck["test"]
    if healthcheck["disable"].as_bool():
        return ["NONE"]
    return ["CMD-SHELL", test.as_text()] if isinstance(test.value, str) else [*map(Setting.as_text, test.as_sequence())]


def _read_hosts(hosts: Setting) -> list[str]:
    """Return `extra_hosts`, a mapping or a list of NAME:ADDRESS or NAME=ADDRESS, as "ADDRESS NAME" entries."""
    if isinstance(hosts.value, dict):
        return [f"{address} {name}" for name, address in read_options(hosts).items()]
    return [" ".join(reversed(re.split("[=:]", each, maxsplit=1))) for each in _read_strings(hosts)]


def _read_capabilities(capabilities: Setting) -> list[str]:
    names = (each.upper().removeprefix("CAP_") for each in _read_strings(capabilities))
    return sorted(each if each == "ALL" else f"CAP_{each}" for each in names)


def _read_file_mode(mode: Setting) -> int:
    return int(mode.as_text(), 8 if mode.as_text().startswith("0") else 10)


def _read_file_reference(name_field: str, reference: Setting) -> dict[str, Any]:
    if not isinstance(reference.value, dict):  # the short syntax: only the name of the secret or config
        return {name_field: reference.as_text(), "File": {"Name": reference.as_text()}}
    name = reference["source"].as_text()
    return {name_field: name, "File": {"Name": name, **read_fields(_FILE, reference)}}


_text, _integer, _boolean = Setting.as_text, Setting.as_int, Setting.as_bool
_PORT: FieldTable = {
    "Protocol": ("protocol", _text),
    "TargetPort": ("target", _integer),
    "PublishedPort": ("published", _integer),
}
_FILE: FieldTable = {
    "Name": ("target", _text),
    "UID": ("uid", _text),
    "GID": ("gid", _text),
    "Mode": ("mode", _read_file_mode),
}
_read_update_config = _object_of(
    Parallelism=("parallelism", _integer),
    Delay=("delay", _read_duration),
    FailureAction=("failure_action", _text),
    Monitor=("monitor", _read_duration),
    MaxFailureRatio=("max_failure_ratio", lambda ratio: float(ratio.as_text())),
    Order=("order", _text),
)
_read_generic_resource = _object_of(
    DiscreteResourceSpec=("discrete_resource_spec", _object_of(Kind=("kind", _text), Value=("value", _integer)))
)
_read_resources = _object_of(
    NanoCPUs=("cpus", lambda cpus: round(float(cpus.as_text()) * 10**9)),
    MemoryBytes=("memory", _read_byte_size),
    Pids=("pids", _integer),
    GenericResources=("generic_resources", _list_of(_read_generic_resource)),
)
_read_credential_spec = _object_of(File=("file", _text), Registry=("registry", _text), Config=("config", _text))
SERVICE: FieldTable = {
    "Labels": ("deploy.labels", read_options),
    "UpdateConfig": ("deploy.update_config", _read_update_config),
    "RollbackConfig": ("deploy.rollback_config", _read_update_config),
}
ENDPOINT: FieldTable = {"Mode": ("deploy.endpoint_mode", _text)}
RESOURCES: FieldTable = {
    "Limits": ("deploy.resources.limits", _read_resources),
    "Reservations": ("deploy.resources.reservations", _read_resources),
}
RESTART_POLICY: FieldTable = {
    "Delay": ("delay", _read_duration),
    "MaxAttempts": ("max_attempts", _integer),
    "Window": ("window", _read_duration),
}
PLACEMENT: FieldTable = {
    "Preferences": ("preferences", _list_of(_object_of(Spread=("", _object_of(SpreadDescriptor=("spread", _text)))))),
    "MaxReplicas": ("max_replicas_per_node", _integer),
}
LOG_DRIVER: FieldTable = {"Options": ("options", read_options)}
ATTACHMENT: FieldTable = {"Aliases": ("aliases", _read_strings), "DriverOpts": ("driver_opts", read_options)}
CONTAINER: FieldTable = {
    "Labels": ("labels", read_options),
    "Command": ("entrypoint", _read_command),
    "Args": ("command", _read_command),
    "Env": ("environment", _read_environment),
    "Dir": ("working_dir", _text),
    "User": ("user", _text),
    "Hostname": ("hostname", _text),
    "Hosts": ("extra_hosts", _read_hosts),
    "DNSConfig": ("", _object_of(Nameservers=("dns", _read_strings), Search=("dns_search", _read_strings))),
    "StopGracePeriod": ("stop_grace_period", _read_duration),
    "StopSignal": ("stop_signal", _text),
    "TTY": ("tty", _boolean),
    "OpenStdin": ("stdin_open", _boolean),
    "ReadOnly": ("read_only", _boolean),
    "Init": ("init", _boolean),
    "Isolation": ("isolation", _text),
    "Sysctls": ("sysctls", read_options),
    "CapabilityAdd": ("cap_add", _read_capabilities),
    "CapabilityDrop": ("cap_drop", _read_capabilities),
    "Secrets": ("secrets", _list_of(partial(_read_file_reference, "SecretName"))),
    "Configs": ("configs", _list_of(partial(_read_file_reference, "ConfigName"))),
    "Privileges": ("", _object_of(CredentialSpec=("credential_spec", _read_credential_spec))),
    "Healthcheck": (
        "healthcheck",
        _object_of(
            Test=("", _read_health_command),
            Interval=("interval", _read_duration),
            Timeout=("timeout", _read_duration),
            Retries=("retries", _integer),
            StartPeriod=("start_period", _read_duration),
            StartInterval=("start_interval", _read_duration),
        ),
    ),
}
SINGLE_ULIMIT: FieldTable = {"Soft": ("", _integer), "Hard": ("", _integer)}  # one number instead of a mapping
ULIMIT: FieldTable = {"Soft": ("soft", _integer), "Hard": ("hard", _integer)}
MOUNT: FieldTable = {
    "Target": ("target", _text),
    "BindOptions": ("bind", _object_of(Propagation=("propagation", _text))),
    "TmpfsOptions": ("tmpfs", _object_of(SizeBytes=("size", _read_byte_size))),
}
VOLUME: FieldTable = {"Labels": ("labels", read_options)}
VOLUME_DRIVER: FieldTable = {"Options": ("driver_opts", read_options)}
NETWORK: FieldTable = {
    "Internal": ("internal", _boolean),
    "Attachable": ("attachable", _boolean),
    "Labels": ("labels", read_options),
    "Options": ("driver_opts", read_options),
}
EXTERNAL_NAME: FieldTable = {"Name": ("name", _text)}
IPAM: FieldTable = {"Driver": ("driver", _text)}
POOL: FieldTable = {"Gateway": ("gateway", _text), "IPRange": ("ip_range", _text)}
