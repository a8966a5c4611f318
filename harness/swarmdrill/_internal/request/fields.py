"""Define the field types of `drill.yaml`: durations, step targets and text."""

import posixpath
import re
from enum import StrEnum
from typing import Annotated, Literal
from urllib.parse import urlsplit

import pydantic

from swarmdrill._internal.base.durations import parse_seconds
from swarmdrill._internal.base.text import strip_terminal_codes

MACHINE_NAME = re.compile(r"(?:manager|worker)[1-9]")


class On(StrEnum):
    """The groups of machines that a step can run on. A machine's name is accepted too."""

    MANAGERS = "managers"
    WORKERS = "workers"
    ALL = "all"
    LEADER = "leader"
    FOLLOWERS = "followers"
    ANY_FOLLOWER = "any-follower"
    CLIENT = "client"


class UpgradeTarget(StrEnum):
    """The further targets of a step under `upgrade`."""

    NODE = "node"  # the node that is being upgraded
    OTHER_MANAGER = "other-manager"  # a current manager other than that node; the node itself if there is none


def is_probe_url(text: str) -> bool:
    try:
        parts = urlsplit(text.replace("{node}", "node"))
        return parts.scheme in ("http", "https") and bool(parts.hostname) and parts.port != 0
    except ValueError:
        return False


def with_pattern_description(description: str) -> pydantic.WrapValidator:
    """Return a validator that reports a mismatch of the field's pattern in words instead of a regular expression."""

    def validate(value: object, handler: pydantic.ValidatorFunctionWrapHandler) -> object:
        try:
            return handler(value)
        except pydantic.ValidationError as error:
            if error.errors()[0]["type"] == "string_pattern_mismatch":
                raise ValueError(f"expected {description}") from None
            raise

    return pydantic.WrapValidator(validate)


def validate_user(user: str) -> str:
    if not re.fullmatch(r"[^\s:]+(:[^\s:]+)?", user):
        raise ValueError("expected a name or number with an optional group, such as www-data or 33:33")
    return user


def _validate_probe_address(address: str) -> str:
    """Refuse a host that is some other placeholder than `{node}`, because nothing would replace it."""
    authority, *_ = re.split("[/?#]", address.split("://", 1)[-1])  # [user@]host[:port]
    host = authority.split("@")[-1]
    if re.search(r"[{}$<>]|%[A-Za-z_]+%", host.replace("{node}", "node")):
        raise ValueError(f"{host} has an unknown placeholder; write {{node}} for the address of each node")
    return address


def _normalize_file_pattern(pattern: str) -> str:
    """Remove `./` and doubled slashes, which no path in a volume has."""
    normalized = posixpath.normpath(pattern) if pattern else pattern
    if normalized.lstrip("/").partition("/")[0] in (".", ".."):
        raise ValueError("expected a name or a path inside a volume, such as *.pid or cache/tmp")
    return pattern if normalized == pattern.rstrip("/") else normalized


def _parse_duration(value: object) -> float:
    """Return the seconds in a duration. A bare number means seconds."""
    text = str(value).strip()
    seconds = parse_seconds(f"{text}s" if re.fullmatch(r"[0-9.]+", text) else text)
    if seconds is None:
        raise ValueError("expected a duration such as 90s, 2m or 1h30m")
    return seconds


def _parse_timeout(value: object) -> float:
    seconds = _parse_duration(value)
    if not 0 < seconds <= 86400:
        raise ValueError("a timeout must be above zero and at most one day")
    return seconds


def _parse_step_target(value: object) -> object:
    if not isinstance(value, str) or (value not in list(On) and not MACHINE_NAME.fullmatch(value)):
        raise ValueError(f"choose {', '.join(On)}, or a machine such as manager1")
    return value


def _parse_upgrade_target(value: object) -> object:
    if not isinstance(value, str) or (value not in (*UpgradeTarget, *On) and not MACHINE_NAME.fullmatch(value)):
        raise ValueError(f"choose {', '.join((*UpgradeTarget, *On))}, or a machine such as manager1")
    return value


def _as_text(value: object) -> object:
    """Convert a variable's value to text, even if YAML parsed it as a number or a boolean."""
    if isinstance(value, bool):
        return str(value).lower()
    return str(value) if isinstance(value, int | float) else value


def _validate_status(value: object) -> object:
    if value not in (None, "baseline") and not (isinstance(value, int) and value in range(200, 600)):
        raise ValueError("expected an HTTP status from 200 to 599, or baseline")
    return value


def _unquote_version(value: object) -> object:
    return int(value) if value in ("1", "2") else value


# The types of drill.yaml's fields. `Seconds` is a timeout, `Duration` any length of time, and `Where` a step's `on`.
Status = Annotated[int | Literal["baseline"] | None, pydantic.BeforeValidator(_validate_status)]
_DURATION_SCHEMA = {"type": ["string", "number"], "examples": ["120s", "2m", "1h30m"]}
Seconds = Annotated[float, pydantic.BeforeValidator(_parse_timeout), pydantic.WithJsonSchema(_DURATION_SCHEMA)]
Duration = Annotated[float, pydantic.BeforeValidator(_parse_duration), pydantic.WithJsonSchema(_DURATION_SCHEMA)]
_STEP_TARGET_SCHEMA = {"anyOf": [{"enum": list(On)}, {"pattern": f"^{MACHINE_NAME.pattern}$"}], "type": "string"}
Where = Annotated[str, pydantic.BeforeValidator(_parse_step_target), pydantic.WithJsonSchema(_STEP_TARGET_SCHEMA)]
_UPGRADE_TARGET_SCHEMA = {"anyOf": [{"enum": list(UpgradeTarget)}, *_STEP_TARGET_SCHEMA["anyOf"]], "type": "string"}
UpgradeWhere = Annotated[
    str, pydantic.BeforeValidator(_parse_upgrade_target), pydantic.WithJsonSchema(_UPGRADE_TARGET_SCHEMA)
]
_SCALAR_SCHEMA = {"type": ["string", "number", "boolean"]}
Text = Annotated[str, pydantic.BeforeValidator(_as_text), pydantic.WithJsonSchema(_SCALAR_SCHEMA)]
FilePattern = Annotated[Text, pydantic.AfterValidator(_normalize_file_pattern)]
DrillVersion = Annotated[
    Literal[1, 2], pydantic.BeforeValidator(_unquote_version), pydantic.WithJsonSchema({"enum": [2, 1, "2", "1"]})
]
ProbeAddress = Annotated[str, pydantic.AfterValidator(_validate_probe_address)]
VariableName = Annotated[
    str,
    pydantic.Field(pattern=r"^[A-Za-z_]\w*$"),
    with_pattern_description("a variable name of letters, digits and _, without $"),
]


def to_one_line(name: str) -> str:
    """Return a name without line breaks and control characters, such as the newline that ends a folded YAML value."""
    line = re.sub(r"[\x00-\x1f\x7f-\x9f\u2028-\u202e\u2066-\u2069]+", " ", strip_terminal_codes(name))
    return name if line == name else line.strip() or "?"
