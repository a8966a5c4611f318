"""Collect the values that reports must not show: what a drill takes from the environment, env files and secrets."""

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from swarmdrill._internal.base import secret_values
from swarmdrill._internal.base.documents.text_file import read_script
from swarmdrill._internal.base.documents.yaml_file import YamlFile
from swarmdrill._internal.base.printed_forms import MIN_PIECE_LENGTH
from swarmdrill._internal.base.secret_values import MARKER, Secret, find_url_passwords, list_forms, looks_secret
from swarmdrill._internal.request.carried_scripts import list_carried_files
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import LoadedDrill
from swarmdrill._internal.request.fields import MACHINE_NAME
from swarmdrill._internal.request.stacks.resolved import OBJECT_KINDS, ResolvedStack, section
from swarmdrill._internal.request.stacks.stack_service import StackService, read_if_text
from swarmdrill._internal.request.variables import FREE_TEXT_KEYS

_ASSIGNMENT = re.compile(r"(?m)^[ \t]*(?:(?:export|readonly|local) +)?([\w.-]+)=(.*)")
# A setting in INI, JSON or YAML.
_SETTING = re.compile(r"""(?<![\w.-])([\w.-]+)["']?[ \t]*[=:][ \t]*("[^"\n]*"|'[^'\n]*'|.*)""")
_SHELL_VALUE = re.compile(r"""'([^']*)'|"([^"]*)"|(\S*)""")
ENV_FILE_NAME = re.compile(r"(^|\.)env(\.|$)")
LOCATION = re.compile(r"\.{0,2}/|\w+:/")  # a path or a URL


@dataclass(frozen=True)
class _Candidate:
    """A value that may be secret. Unless its name says so, it is masked only if it is `external` to the YAML files."""

    name: str
    value: str
    label: str
    external: bool = True
    is_secret: bool = False  # whatever its name


def remember_secrets(drill: LoadedDrill, stacks: Mapping[str, ComposeFile], environment: Mapping[str, str]) -> None:
    """Have the secrets of a drill and its stacks masked from now on."""
    resolved = {name: stack for name, stack in stacks.items() if isinstance(stack, ResolvedStack)}
    files = [drill.file, *(source for stack in resolved.values() for source in stack.sources)]
    written = "\n".join([*_list_written_texts(files), *_list_full_names(resolved)])
    deployed = "\n".join(text for stack in resolved.values() for text in _list_names(stack.file.data))
    candidates = [*_list_drill_values(drill, environment), *_list_carried_values(drill)]
    for name, stack in resolved.items():
        candidates += _list_stack_values(name, stack)
    for candidate in candidates:
        secret_values.remember(_select(candidate, written, deployed))
        for password in find_url_passwords(candidate.value):
            if not password.startswith("$"):  # a reference, which is interpolated later
                in_url = _Candidate(candidate.name, password, MARKER, is_secret=True)
                secret_values.remember(_select(in_url, written, deployed))


def _select(candidate: _Candidate, written: str, deployed: str) -> Iterable[Secret]:
    """Return what to mask. `written` is the text of the YAML files, and `deployed` has their interpolated names."""
    value = candidate.value.strip()
    is_secret = candidate.is_secret or looks_secret(candidate.name, value)
    is_long = len(value) >= MIN_PIECE_LENGTH
    if not is_secret and not (candidate.external and is_long):
        return ()
    is_name = _has_word(written, value) or bool(MACHINE_NAME.fullmatch(value))
    if is_name and not is_secret:
        return ()
    is_token = not LOCATION.match(value) and not re.search(r"\s", value)
    looks_random = is_token and bool(re.search(r"\d", value) and re.search("[A-Za-z]", value))
    is_unlike_words = looks_random or (is_secret and is_token and not value.isalpha())
    distinctive = is_long and is_unlike_words and not is_name and value not in deployed
    return list_forms(value, candidate.label, opaque=is_secret or distinctive, distinctive=distinctive)


def _has_word(text: str, word: str) -> bool:
    return word in text and bool(re.search(rf"(?<![A-Za-z0-9]){re.escape(word)}(?![A-Za-z0-9])", text))


def _list_written_texts(files: Iterable[YamlFile]) -> Iterator[str]:
    """Yield the keys and values of the files, without the secrets that are written there."""
    for file in files:
        for key_path, text in file.texts.items():
            yield from map(str, key_path)
            name, value = text.partition("=")[::2] if "environment" in key_path[-2:-1] else ("", "")
            is_secret = looks_secret(str(key_path[-1]), text) or (name.isidentifier() and looks_secret(name, value))
            if not is_secret:
                yield secret_values.PASSWORD_IN_URL.sub(r"\1@", text)


def _list_full_names(stacks: Mapping[str, ResolvedStack]) -> Iterator[str]:
    for stack_name, stack in stacks.items():
        for kind in ("services", *OBJECT_KINDS):
            yield from (f"{stack_name}_{key}" for key in section(stack.file.data, kind))


def _list_names(model: object) -> Iterator[str]:
    """Yield the texts of a stack that reports use as names, such as those of images, volumes and bind mounts."""
    if isinstance(model, dict):
        for key, value in model.items():
            if key not in FREE_TEXT_KEYS and not str(key).startswith("x-"):
                yield from _list_names(value)
            elif key == "driver_opts":
                yield str(section(model, key).get("device", ""))
    elif isinstance(model, list):
        for item in model:
            yield from _list_names(item)
    else:
        yield str(model)


def _list_drill_values(drill: LoadedDrill, environment: Mapping[str, str]) -> Iterator[_Candidate]:
    spec = drill.spec
    yield from _as_candidates(spec.env_file_variables)
    yield from _as_candidates(spec.variables)  # `verify --env` adds some from the environment
    for login in spec.logins:
        name = login.password_env
        yield _Candidate(name, environment.get(name, ""), f"${name}", is_secret=True)
    for database in spec.data.databases:
        for account in (database.application, database.admin):
            yield _Candidate("password", account.password, MARKER)
    if spec.procedure:  # Python code can read any variable
        long_values = {name: value for name, value in environment.items() if len(value) >= MIN_PIECE_LENGTH}
        yield from _as_candidates(long_values, external=False)


def _list_carried_values(drill: LoadedDrill) -> Iterator[_Candidate]:
    """Yield the values of carried env files and password files, and the passwords that scripts assign."""
    for file in list_carried_files(drill):
        text = read_script(file)
        is_env_file = bool(ENV_FILE_NAME.search(file.name))
        for name, rest in _ASSIGNMENT.findall(text):
            value = _unquote(rest)
            if is_env_file:
                yield from _as_candidates({name: rest}, {name: value})
            elif name.isupper() and not re.search("[$`(]", value) and not LOCATION.match(value):
                yield from _as_candidates({name: value}, external=False)
        if len(text.split()) == 1:
            yield _Candidate(f"{file.parent.name}/{file.name}", text, f"[file:{file.name}]", external=False)


def _list_stack_values(stack_name: str, stack: ResolvedStack) -> Iterator[_Candidate]:
    yield from _as_candidates(stack.variables)
    for key in stack.services:
        service = StackService(stack_name, key, stack)
        for file in service.model.get("env_file") or ():
            for name, value in _ASSIGNMENT.findall(read_if_text(Path(file))):
                yield from _as_candidates(
                    {name: value}, {name: _unquote(value)}
                )  # Docker keeps quotes; a shell doesn't
        yield from _as_candidates(service.environment, external=False)
    for key, secret in stack.objects("secrets").items():
        if secret.get("file") and Path(secret["file"]).is_file():
            text, label = read_if_text(Path(secret["file"])), f"[secret:{key}]"
            yield _Candidate(key, text, label)
            for name, value in _SETTING.findall(text):
                yield _Candidate(name, value.strip("\"', \t"), label, external=False)


def _as_candidates(*variable_sets: Mapping[str, str], external: bool = True) -> Iterator[_Candidate]:
    for variables in variable_sets:
        for name, value in variables.items():
            yield _Candidate(name, value, f"${name}", external)


def _unquote(text: str) -> str:
    """Return the value of a shell assignment, without its quotes and comment."""
    match = _SHELL_VALUE.match(text)
    return "".join(match.groups("")) if match else ""
