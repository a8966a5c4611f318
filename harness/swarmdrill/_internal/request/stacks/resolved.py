"""Resolve a stack as Docker sees it: files merged, variables interpolated, long syntax and absolute paths."""

import json
import os
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import yaml

from swarmdrill._internal.base import programs, secret_values
from swarmdrill._internal.base.documents.text_file import read_text
from swarmdrill._internal.base.documents.yaml_file import YamlFile
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.redaction import mask_output
from swarmdrill._internal.base.settings import OPTIONS
from swarmdrill._internal.host.tools import parse_version, read_version
from swarmdrill._internal.lab.machines import hosts
from swarmdrill._internal.lab.machines.build import releases
from swarmdrill._internal.lab.machines.build.engine_client import find_engine_client
from swarmdrill._internal.lab.workload.stack import quote_compose_path
from swarmdrill._internal.request.compose_file import ComposeFile, expand_port_entry
from swarmdrill._internal.request.stacks.dropped_settings import restore_dropped_settings
from swarmdrill._internal.request.stacks.env_files import require_valid_env_file
from swarmdrill._internal.request.variables import FREE_TEXT_KEYS, choose_placeholders, find_uses, interpolate

Model = dict[str, Any]  # a stack, or a part of one, as parsed YAML
KeyPath = tuple[str | int, ...]  # a place in a file, such as ("services", "web", "ports", 0)
OBJECT_KINDS = ("networks", "volumes", "secrets", "configs")
_COMPOSE_VERSION = "3.9"  # the newest format that Docker 20.10 knows
_DEFAULT_ENGINE = next(option.default for option in OPTIONS if option.name == "engine")
FIRST_WITH_STACK_CONFIG = (23,)
_HOME = "/root"  # of the user who deploys in the lab; replaces `~`
# The service keys that stacks do not support, each with the key to use instead.
_UNSUPPORTED_KEYS = {
    **dict.fromkeys(("mem_limit", "memswap_limit", "cpu_quota", "cpu_shares", "cpuset"), "deploy.resources"),
    **dict.fromkeys(("volume_driver", "volumes_from"), "volumes"),
    "extends": "overrides",
}
# Docker converts the values of these keys to a number or a boolean after interpolation.
_TYPED_KEYS = re.compile(
    "replicas|parallelism|max_(attempts|failure_ratio|replicas_per_node)|retries|published|target|mode|soft|hard|"
    "nofile|nproc|external|internal|attachable|read_only|nocopy|disable|privileged|tty|stdin_open"
)
_BOOLEAN_OR_NUMBER = re.compile(r"true|false|-?(0|[1-9]\d*)(\.\d+)?")


class ResolvedStack(ComposeFile):
    """A stack with its resolved model (`file.data`), its files as written (`sources`), and Docker's `errors`."""

    def __init__(
        self, sources: Sequence[YamlFile], variables: Mapping[str, str], model: Model, errors: Sequence[Message] = ()
    ) -> None:
        super().__init__(replace(sources[0], data=model, root=None), variables)  # `root`: no YAML nodes
        self.sources, self.errors = tuple(sources), errors
        self.removed_variables: dict[str, list[str]] = {}  # by the key under `redirect` in drill.yaml

    def expand_variables(self, value: object) -> str:
        return str(value)  # the model is already interpolated

    def absolute_files(self) -> Iterator[Path]:
        for source in self.sources:
            yield from ComposeFile(source, self.variables).absolute_files()

    def with_location(self, key_path: KeyPath, problem: Message) -> Message:
        return _locate(self.sources, key_path, problem)

    def objects(self, kind: str) -> Model:
        return {name: each or {} for name, each in (self.file.data.get(kind) or {}).items()}


def resolve(sources: Sequence[YamlFile], variables: Mapping[str, str], engine: str = "") -> ResolvedStack:
    """Interpret a Compose file and its overrides with `docker stack config`.

    If the host's client cannot read them and is older than the lab's `engine`, that engine's client is downloaded.
    If the client is older than 23.0 or rejects the files, the first file is interpreted here, so that other problems
    can still be reported. Raises UsageProblem if it is too malformed for that.
    """
    unset_variables = {use.name: use for use in find_uses(sources) if use.lacks_required_value(variables)}  # ${NAME:?}
    errors = []
    for name, use in unset_variables.items():
        text = message("{name} is not set. Export it, or add it to `variables` in the drill file.", name=name)
        errors.append(use.file.error_at(use.key_path, text).message)
    placeholders = choose_placeholders(sources, variables) if unset_variables else {}  # to find the other errors too
    values = {**variables, **placeholders}
    try:
        model = _resolve_with_docker(sources, values, engine or _DEFAULT_ENGINE)  # None without a usable client
    except UsageProblem as problem:
        model, errors = None, [*errors, problem.message]
    try:
        return ResolvedStack(sources, variables, model or _resolve_without_docker(sources[0], values), errors)
    except AttributeError, LookupError, TypeError, ValueError:  # the file lacks the structure that the code assumes
        text = message("This is not a valid stack file. Check it with `docker stack config`.")
        raise UsageProblem(message("{lines:lines}", lines=errors or [_locate(sources, (), text)])) from None


def section(mapping: Mapping[str, Any], *keys: str) -> Model:
    """Return the nested mapping at `keys`, or an empty one if it is missing or is not a mapping."""
    value: Any = mapping
    for key in keys:
        value = value.get(key) if isinstance(value, dict) else None
    return value if isinstance(value, dict) else {}


def _locate(sources: Sequence[YamlFile], key_path: KeyPath, problem: Message) -> Message:
    """Prefix a message with the location of `key_path` in the last file that has it, or else its nearest parent."""
    for length in range(len(key_path), 0, -1):
        for source in reversed(sources):
            if key_path[:length] in source.positions:  # `positions` has the key paths that the file contains
                return source.error_at(key_path, problem).message
    return sources[0].error_at(key_path, problem).message


def _resolve_with_docker(sources: Sequence[YamlFile], variables: Mapping[str, str], engine: str) -> Model | None:
    """Return the model from `docker stack config`; None if the client lacks it. Raises UsageProblem if it fails."""
    directory = sources[0].path.parent
    absent_env_files = [_check_env_files(each, variables, directory) for each in sources]  # one dict per source
    program = hosts.host_without_engine().client
    if not Path(program).is_absolute():  # no Docker CLI was found
        _reject_overrides(sources)
        return None
    # Docker reads env files at once, so /dev/null stands in for the absent ones, which the lab supplies later.
    changes = [dict.fromkeys(absent, os.devnull) for absent in absent_env_files]
    texts = _render(sources, changes)
    result = _run_stack_config(program, texts, variables, directory)
    notes: list[Message] = []
    if not _has_model(result):
        # Either the stack is invalid or the client lacks `stack config`. Only a client that has it lists this option.
        has_command = "--skip-interpolation" in _run_stack_config(program, texts, variables, directory, "--help").stdout
        if not has_command and len(sources) == 1:
            return None
        newer_program, notes = _find_newer_client(program, engine)
        if newer_program:
            program = newer_program
            result = _run_stack_config(program, texts, variables, directory)
        elif not has_command:
            _reject_overrides(sources)
    if not _has_model(result):
        secret_values.remember_variables(variables)  # the error may quote one
        versions = _check_versions(program, sources, changes, variables)
        problems = [_describe_rejection(sources, result.stderr), *versions, *notes]
        raise UsageProblem(message("{lines:lines}", lines=problems))
    model = _parse_docker_output(result.stdout, directory, absent_env_files)
    restore_dropped_settings(model, [_interpolate_file(source, variables) for source in sources])
    return model


def _has_model(result: programs.ProgramResult) -> bool:
    return result.ok and "services:" in result.stdout


def _reject_overrides(sources: Sequence[YamlFile]) -> None:
    """Raise UsageProblem for several files, which only Docker can merge."""
    if len(sources) > 1:
        text = message("Override files need Docker CLI 23.0 or later. Upgrade the CLI, or merge the files.")
        raise sources[1].error_at((), text)


def _find_newer_client(program: str, engine: str) -> tuple[str | None, list[Message]]:
    """Return the lab's client if it is newer than `program`. If that one is unavailable, return a note instead."""
    try:
        release = releases.find_release(releases.resolve_version(engine))
    except UsageProblem:  # the lab's settings report an unknown engine
        return None, []
    host_version, lab_version = read_version(program), parse_version(release.version)
    if not host_version or lab_version < FIRST_WITH_STACK_CONFIG or lab_version[:2] <= parse_version(host_version)[:2]:
        return None, []
    if newer_program := find_engine_client(release):
        return newer_program, []
    note = message(
        "The stack was read by this host's Docker client {client}, because that of the lab's Docker {engine} is not "
        "available here. If the stack needs the newer one, install it on this host.",
        client=host_version,
        engine=release.version,
    )
    return None, [note]


def _render(sources: Sequence[YamlFile], changes: Sequence[Mapping[KeyPath, str]]) -> list[str]:
    """Return each file's text with its changes."""
    pairs = zip(sources, changes, strict=True)
    return [source.render_with_changes(change) if change else read_text(source.path) for source, change in pairs]


def _check_versions(
    program: str, sources: Sequence[YamlFile], changes: Sequence[Mapping[KeyPath, str]], variables: Mapping[str, str]
) -> Iterator[Message]:
    """Locate each `version` that keeps Docker from accepting the files. Its own error names only the newer key."""
    others = [each for each in sources if each.texts.get(("version",), _COMPOSE_VERSION) != _COMPOSE_VERSION]
    texts = _render(sources, [{**change, ("version",): _COMPOSE_VERSION} for change in changes])
    if others and _run_stack_config(program, texts, variables, sources[0].path.parent).ok:
        text = message('Write `version: "{version}"`. Docker then accepts this stack.', version=_COMPOSE_VERSION)
        yield from (each.error_at(("version",), text).message for each in others)


def _describe_rejection(sources: Sequence[YamlFile], stderr: str) -> Message:
    why = " ".join(line for line in stderr.splitlines() if line and "level=warning" not in line)
    key_errors = list(_locate_forbidden_keys(sources)) if "forbidden properties" in why else []
    if key_errors:
        return message("{lines:lines}", lines=key_errors)
    return _locate(
        sources, _deepest_key_in_error(sources, why), message("Docker rejects this stack: {why}", why=mask_output(why))
    )


def _run_stack_config(
    program: str, texts: Sequence[str], variables: Mapping[str, str], directory: Path, *options: str
) -> programs.ProgramResult:
    """Run `docker stack config`. The first file comes from stdin, which makes paths relative to `directory`."""
    with TemporaryDirectory() as scratch:
        files = [Path(scratch, f"{number}.yaml") for number in range(len(texts))]
        for file, text in zip(files, texts, strict=True):
            file.write_text(text, encoding="utf-8")
        host = replace(hosts.host_without_engine(), client=program)
        command = host.docker_command(f"--config={scratch}", "stack", "config", *options)
        command += [f"--compose-file={each}" for each in ("-", *map(quote_compose_path, files[1:]))]
        # Without PWD, Docker would resolve the symbolic links in the directory's path.
        environment = {"HOME": _HOME, "PWD": _absolute_path(".", directory), **variables}
        return programs.run(
            command, timeout=programs.CALL_TIMEOUT_SECONDS, environment=environment, cwd=directory, stdin=files[0]
        )


def _check_env_files(source: YamlFile, variables: Mapping[str, str], directory: Path) -> dict[KeyPath, str]:
    """Return the paths of the missing files under `services.NAME.env_file`, by key path.

    Raises UsageProblem if one of the others is invalid.
    """
    paths = {}
    for key_path, text in source.texts.items():  # each scalar value, as written
        match key_path:
            case ("services", _, "env_file", *_):
                paths[key_path] = _absolute_path(interpolate(text, variables), directory)
                try:
                    require_valid_env_file(Path(paths[key_path]))
                except UsageProblem as problem:
                    raise source.error_at(key_path, problem.message) from None
    return {key_path: path for key_path, path in paths.items() if not Path(path).is_file()}


def _locate_forbidden_keys(sources: Sequence[YamlFile]) -> Iterator[Message]:
    """Locate the keys behind Docker's "forbidden properties" error, which names none."""
    for source in sources:
        for key_path in source.positions:
            match key_path:
                case ("services", _, str(key)) if key in _UNSUPPORTED_KEYS:
                    text = message("Stacks do not support {key}. Use {other}.", key=key, other=_UNSUPPORTED_KEYS[key])
                    yield source.error_at(key_path, text).message


def _deepest_key_in_error(sources: Sequence[YamlFile], error: str) -> KeyPath:
    """Return the longest key path that Docker's error names in dotted form, such as `services.web.ports`."""
    # Turn "services.web Additional property foo" into "services.web.foo".
    error = error.replace("(root) Additional property ", "").replace(" Additional property ", ".")
    words = {word.strip(":'\"") for word in error.split()}
    named = (key_path for each in sources for key_path in each.positions if ".".join(map(str, key_path)) in words)
    return max(named, key=len, default=())


class _DockerLoader(getattr(yaml, "CSafeLoader", yaml.SafeLoader)):  # type: ignore[misc]
    """Keeps `=`, `<<` and dates as strings. Docker prints them unquoted, and YAML 1.1 gives them types."""


for _tag in ("value", "timestamp", "merge"):
    _DockerLoader.add_constructor(f"tag:yaml.org,2002:{_tag}", yaml.SafeLoader.construct_yaml_str)


def parse_stack_config(text: str) -> Model:
    """Parse the output of `docker stack config`."""
    model: Model = yaml.load(text, _DockerLoader)
    return model


def _parse_docker_output(text: str, directory: Path, absent_env_files: Sequence[Mapping[KeyPath, str]]) -> Model:
    """Parse the model, and put the absent env files back in place of their stand-in, /dev/null."""
    model = parse_stack_config(text)
    for service in model["services"].values():
        if "env_file" in service:
            real_files = (each for each in service["env_file"] if each != os.devnull)
            service["env_file"] = [_absolute_path(each, directory) for each in real_files]
    for absent_files in absent_env_files:
        for (_services, service_name, *_), file in absent_files.items():
            model["services"][service_name].setdefault("env_file", []).append(file)
    return model


def _interpolate_file(file: YamlFile, variables: Mapping[str, str]) -> Model:
    """Return a file's content with its variables replaced, and with Docker's types."""

    def convert(value: Any, key_path: KeyPath) -> Any:
        if isinstance(value, dict):
            return {str(key): convert(each, (*key_path, str(key))) for key, each in value.items()}
        if isinstance(value, list):
            return [convert(each, (*key_path, number)) for number, each in enumerate(value)]
        if not isinstance(value, str):
            as_written = file.texts.get(key_path, "")  # Docker reads a leading zero, as in the file mode 0440, as octal
            return int(as_written, 8) if re.fullmatch("0[0-7]+", as_written) else value
        text = interpolate(value, variables)
        return text if text == value else _convert_interpolated(text, key_path)  # only if a variable was replaced

    return dict(convert(file.data or {}, ()))


def _resolve_without_docker(file: YamlFile, variables: Mapping[str, str]) -> Model:
    """Approximate `docker stack config` for one file: interpolate, convert types, and expand the short syntax."""
    model = _interpolate_file(file, variables)
    directory = file.path.parent
    for service in model["services"].values():
        _expand_service(service, directory)
    for kind in OBJECT_KINDS:
        for definition in filter(None, (model.get(kind) or {}).values()):
            if isinstance(definition.get("external"), dict):  # the old syntax, `external: {name: ...}`
                definition.update(definition["external"], external=True)
            if "file" in definition:
                definition["file"] = _absolute_path(definition["file"], directory)
    return model


def _convert_interpolated(text: str, key_path: KeyPath) -> Any:
    """Convert `text` to a number or a boolean where Docker expects one, as in `replicas: ${COUNT}`."""
    is_free_text = FREE_TEXT_KEYS.intersection(key_path[2:])  # [2:] skips the section and the object's name
    is_typed = _TYPED_KEYS.fullmatch(str(key_path[-1])) and not is_free_text
    return json.loads(text) if is_typed and _BOOLEAN_OR_NUMBER.fullmatch(text) else text


def _expand_service(service: Model, directory: Path) -> None:
    """Convert a service to the long syntax. A malformed value raises a built-in error, which `resolve` catches."""
    if ports := service.get("ports"):
        entries = (each for port in ports for each in expand_port_entry(port))
        service["ports"] = [{**each, "target": int(each["target"])} for each in entries]
    if mounts := service.get("volumes"):
        service["volumes"] = [_expand_mount(each, directory) for each in mounts]
    if files := service.get("env_file"):
        paths = [files] if isinstance(files, str) else files
        service["env_file"] = [_absolute_path(each, directory) for each in paths]
    networks = service.get("networks")
    if networks and not isinstance(networks, dict):
        service["networks"] = dict.fromkeys(networks)
    for kind in {"secrets", "configs"} & service.keys():
        service[kind] = [{"source": each} if isinstance(each, str) else {**each} for each in service[kind]]
    deploy = service.get("deploy", {})
    placement = deploy.get("placement", {})
    if min(deploy.get("replicas", 0), placement.get("max_replicas_per_node", 0)) < 0:
        raise ValueError("a negative number of replicas")
    if "constraints" in placement:
        placement["constraints"] = list(map(str, placement["constraints"]))


def _expand_mount(mount: Any, directory: Path) -> Model:
    if isinstance(mount, str):
        # An anonymous volume. Docker reads a single letter before the colon as a Windows drive.
        if ":" not in mount or re.fullmatch("[A-Za-z]:[^:]*", mount):
            return {"type": "volume", "target": mount}
        source, target, *options = mount.split(":")
        mount = {"type": "bind" if source.startswith((".", "/", "~")) else "volume", "source": source, "target": target}
        for option in ",".join(options).split(","):
            if option == "ro":
                mount["read_only"] = True
            elif option == "nocopy":
                mount["volume"] = {"nocopy": True}
            elif option.endswith(("shared", "slave", "private")):
                mount["bind"] = {"propagation": option}
    if mount["type"] == "bind":
        return {**mount, "source": _absolute_path(re.sub("^~", _HOME, mount["source"]), directory)}
    return dict(mount)


def _absolute_path(path: str, directory: Path) -> str:
    return path if path.startswith("/") else os.path.normpath(directory.absolute() / path)
