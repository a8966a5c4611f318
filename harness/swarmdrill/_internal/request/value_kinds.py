"""Describe the values that Docker accepts at each Compose key, to choose valid placeholders for unset variables."""

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

from swarmdrill._internal.base.documents.yaml_file import YamlFile

# SwarmKit's manager/controlapi/common.go sets the first three limits. A local volume's name is a directory name.
MAX_NAME_LENGTHS = {"networks": 63, "secrets": 64, "configs": 64, "volumes": 255}
_OBJECT_KINDS = tuple(MAX_NAME_LENGTHS)
SHORTEST_PLACEHOLDER = "1"  # valid as a name, a tag and a number
_VOLUME_NAME = r"([A-Za-z0-9][\w.{} -]+)?"  # may contain a template, such as {{.Task.Slot}}
_SWARM_OBJECT_NAME = r"([A-Za-z0-9][\w.-]*(?<![_.-]))?"  # starts and ends with a letter or digit
_PORT_OR_RANGE = r"[1-9]\d{0,4}(-[1-9]\d{0,4})?"
_ADDRESS = r"(\d+(\.\d+){3}|\[?[\da-fA-F]*:[\da-fA-F:]+\]?)"  # IPv4, or IPv6 with or without brackets
# NAME_OR_HOST[:PORT][/PATH...][:TAG][@DIGEST]
_IMAGE = r"[A-Za-z0-9]([\w.-]*[A-Za-z0-9])?(:\d+)?(/[a-z0-9]([\w.-]*[a-z0-9])?)*(:\w[\w.-]*)?(@\w+:[\da-f]{32,})?"
_CONSTRAINT = (  # KEY == VALUE or KEY != VALUE; only node.role has fixed values
    r"(?i)\s*(node\.role\s*[=!]=\s*(manager|worker)\s*|"
    r"((node|engine)\.labels\.[\w.-]+|node\.(id|ip|hostname|platform\.(os|arch)))\s*[=!]=\s*\S.*)"
)
# Each row has space-separated Compose keys, the pattern of a valid value, and placeholders to try. The later
# placeholders are for a variable that is only part of the value: `256` for `${SIZE}M`.
_VALUE_RULES: tuple[tuple[str, str, tuple[str, ...]], ...] = (
    ("replicas parallelism max_attempts retries max_replicas_per_node soft hard nofile nproc", r"-?\d+", ("1",)),
    ("cpus max_failure_ratio", r"\d*\.?\d+", ("1",)),
    (
        "interval timeout delay window monitor start_period start_interval stop_grace_period",
        r"0|(\d*\.?\d+(ns|us|ms|s|m|h))+",
        ("5s", "5", "s"),
    ),
    ("memory shm_size size", r"(?i)\d*\.?\d+ ?[kmgt]i?b?|\d{7,}b?", ("256M", "256", "M")),
    ("user", r"([^:]+(:[^:]+)?)?", ("1000",)),
    ("uid gid", r"\d*", ("1000",)),
    ("external attachable", "true|false", ("true",)),
    ("internal read_only nocopy disable privileged tty stdin_open init", "true|false", ("false",)),
    ("dns", _ADDRESS, ("192.0.2.1",)),
    ("extra_hosts", rf"([^:=]+[:=])?({_ADDRESS}|host-gateway)", ("192.0.2.1",)),
    ("subnet", rf"{_ADDRESS}/\d+", ("10.99.0.0/24", "10.99.0.0", "10.99.0", "10.99", "24")),
    ("condition", "(any|on-failure|none)?", ("any",)),
    ("order", "start-first|stop-first", ("stop-first",)),
    ("failure_action", "(pause|continue|rollback)?", ("pause",)),
    ("endpoint_mode", "(vip|dnsrr)?", ("vip",)),
    ("protocol", "(tcp|udp|sctp)?", ("tcp",)),
    ("type", "volume|bind|tmpfs|npipe|cluster", ("volume",)),
    ("image", _IMAGE, ()),
    ("constraints", _CONSTRAINT, ("node.platform.os == linux",)),
    ("hostname", ".{0,64}|.*{{.*", ()),  # a template may be longer
    ("domainname container_name restart stop_signal network_mode", ".*", ()),
    ("working_dir", "(/.*)?", ()),
)
_RULES_BY_KEY = {key: (pattern, examples) for keys, pattern, examples in _VALUE_RULES for key in keys.split()}
_DEFAULT_DRIVERS = {"networks": "overlay", "volumes": "local"}
# A placeholder must not turn a bind mount's source into one of these system directories.
_SYSTEM_ROOT = re.compile(r"/+((bin|boot|dev|etc|home|lib|opt|root|run|srv|sys|tmp|usr|var)/*)?")


@dataclass(frozen=True)
class Slot:
    """A place in a Compose file that holds one value, such as `services.web.image`."""

    file: YamlFile
    key_path: tuple[str | int, ...]  # such as ("services", "web", "ports", 0); [2:] is the path within the service
    declared_keys: Mapping[str, Sequence[str]]  # of the top-level networks, volumes, secrets and configs, by kind

    @property
    def key(self) -> str:
        """The innermost Compose key, skipping list indexes: `ports` for `services.web.ports[0]`."""
        if self._service_key == "extra_hosts":  # the keys below it are host names
            return "extra_hosts"
        return next(each for each in reversed(self.key_path) if isinstance(each, str))

    @property
    def is_object_name(self) -> bool:
        """Whether the value is the `name` of a top-level network, volume, secret or config."""
        return self.key_path[0] in _OBJECT_KINDS and self.key == "name"

    @property
    def is_bind_device_path(self) -> bool:
        """Whether the value is the `device` path of a volume with `o: bind`."""
        return self.key_path[2:] == ("driver_opts", "device") and "bind" in self._sibling_value("o")

    @property
    def _service_key(self) -> str:
        """The key directly below the service, such as `ports`; empty outside `services`."""
        return str(self.key_path[2]) if self.key_path[0] == "services" and len(self.key_path) > 2 else ""

    @property
    def _is_mount(self) -> bool:
        return self._service_key == "volumes" and self.key in ("volumes", "source", "target")

    @property
    def _is_object_reference(self) -> bool:
        """Whether a service names a network, volume, secret or config here, in the short or the long syntax."""
        return self._service_key in _OBJECT_KINDS and self.key in (self._service_key, "source")

    def accepts(self, value: str) -> bool:
        """Return whether a stack with this whole value, such as `256M` for `${SIZE}M`, can be deployed."""
        if self.is_object_name:
            kind = str(self.key_path[0])
            pattern = _VOLUME_NAME if kind == "volumes" else _SWARM_OBJECT_NAME
            return len(value) <= MAX_NAME_LENGTHS[kind] and bool(re.fullmatch(pattern, value))
        if self._is_mount:
            return self._accepts_mount(value)
        if self._is_object_reference:
            return value in self.declared_keys[self._service_key]
        if self.key in ("file", "env_file"):
            return os.path.isfile(self.file.path.parent / value)  # noqa: PTH113 # Path raises for a long name
        if self.is_bind_device_path:
            return _is_data_path(value) and value.startswith("/")
        pattern, _ = self._pattern_and_examples()
        return re.fullmatch(pattern, value) is not None

    def candidates(self, prefix: str, suffix: str, word: str, port: int) -> Iterator[str]:
        """Yield possible values for VAR in `prefix${VAR}suffix`, the likeliest first.

        Names and paths are built from `word`, and ports from `port`, which must be free.
        """
        if self._is_object_reference:
            yield from self._complete_object_name(prefix, suffix)
        if self._service_key == "ports" and self.key in ("ports", "published", "target"):
            yield from (str(port), "127.0.0.1", f"{port}:{port}", "tcp")  # VAR may be any part of a port mapping
        is_path = self._is_mount or self.is_bind_device_path or self.key == "working_dir"
        if is_path and (not prefix or prefix.endswith(":")):  # the variable starts the value, or one part of a mount
            is_mount_mode = prefix.count(":") > 1  # the MODE of SOURCE:TARGET:MODE
            separator = "/" if suffix and not suffix.startswith(("/", ":")) else ""  # `${VAR}data` needs a slash
            yield "rw" if is_mount_mode else f"/srv/{word}{separator}"
        if self.key == "constraints" and prefix:  # VAR is the right-hand side, as in `node.role == ${VAR}`
            yield "manager" if "node.role" in prefix else word
        _, examples = self._pattern_and_examples()
        yield from (*examples, word, SHORTEST_PLACEHOLDER)

    def _pattern_and_examples(self) -> tuple[str, tuple[str, ...]]:
        """Return the key's rule. `driver`, `mode` and the parts of a port have rules that depend on their place."""
        if self.key == "driver":
            return ".*", (_DEFAULT_DRIVERS.get(str(self.key_path[0]), "json-file"),)  # in a service, it is for logging
        if self.key_path[2:] == ("deploy", "mode"):
            return "((replicated|global)(-job)?)?", ("replicated",)
        if self.key == "mode":
            if self._service_key == "ports":
                return "(ingress|host)?", ("ingress",)
            return r"\d+", ("292",)  # a file mode: 292 is 0444
        if self._service_key == "ports" and self.key != "protocol":
            # Only the short syntax, [[ADDRESS:]PUBLISHED:]TARGET[/PROTOCOL], has a host part.
            host_part = rf"(({_ADDRESS}?:)?({_PORT_OR_RANGE})?:)?" if self.key == "ports" else ""
            return rf"{host_part}{_PORT_OR_RANGE}(/(?i:tcp|udp|sctp)?)?", ()
        return _RULES_BY_KEY.get(self.key, (".+", ()))  # an unknown key takes any value but an empty one

    def _accepts_mount(self, value: str) -> bool:
        """Check a mount's `source` or `target`, or the short syntax `[SOURCE:]TARGET[:MODE]`."""
        if self.key == "target":
            return value.startswith("/")
        if self.key == "source":
            is_bind = self._sibling_value("type") == "bind"
            return _is_data_path(value) if is_bind else value in self.declared_keys["volumes"]
        source, *rest = value.split(":")
        if not rest:  # only a TARGET
            return value.startswith("/")
        target, *modes = rest
        is_valid_source = source in self.declared_keys["volumes"] or _is_data_path(source) or source == target
        return is_valid_source and target.startswith("/") and all(mode and "/" not in mode for mode in modes)

    def _complete_object_name(self, prefix: str, suffix: str) -> Iterator[str]:
        """Yield the values that make `prefix + value + suffix` name a declared network, volume, secret or config."""
        if ":" in prefix or self._sibling_value("type") == "bind":  # the variable is in a path, not in a name
            return
        name_suffix, _, _ = suffix.partition(":")  # in SOURCE:TARGET, only the source is a name
        used_names = {text.partition(":")[0] for text in self.file.texts.values()}  # `texts` has all scalar values
        names = sorted(self.declared_keys[self._service_key], key=lambda each: each in used_names)  # unused ones first
        if self.key == "volumes" and not prefix and not name_suffix:
            # `${VAR}:/data` probably means a host path, unless a declared volume is mounted nowhere else.
            names = [name for name in names if name not in used_names]
        for name in names:
            if match := re.fullmatch(f"{re.escape(prefix)}(.*){re.escape(name_suffix)}", name):
                yield match[1]  # the part of the name that the variable must supply

    def _sibling_value(self, key: str) -> str:
        return self.file.texts.get((*self.key_path[:-1], key), "")


def declared_objects(files: Sequence[YamlFile]) -> dict[str, list[str]]:
    """Return the keys of the top-level networks, volumes, secrets and configs."""
    paths = [path for file in files for path in file.positions if len(path) == 2]  # such as ("volumes", "data")
    keys = {kind: [str(key) for section, key in paths if section == kind] for kind in _OBJECT_KINDS}
    keys["networks"].append("default")  # every stack has it
    return keys


def _is_data_path(source: str) -> bool:
    """Return whether a mount's source is a path, and not / or a top-level system directory."""
    return source.startswith((".", "/", "~")) and not _SYSTEM_ROOT.fullmatch(str(Path(source)))
