"""Build the arguments of `docker service create` and `docker service update`."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass


@dataclass(frozen=True)
class FileMount:
    """The secret or config `source`, mounted as the file `target`, which by default has the same name."""

    source: str
    target: str = ""

    def __str__(self) -> str:
        return f"source={self.source},target={self.target}" if self.target else self.source


@dataclass(frozen=True)
class MountReplacement:
    old_name: str
    new: FileMount


def mode_options(replicas: int | None, *, is_global: bool = False) -> tuple[str, ...]:
    if is_global:
        return ("--mode", "global")
    return () if replicas is None else ("--replicas", str(replicas))


def repeat_option(option: str, values: Sequence[object]) -> tuple[str, ...]:
    """Return `--OPTION VALUE` for each value."""
    return tuple(word for value in values for word in (f"--{option}", str(value)))


def key_value_options(option: str, values: Mapping[str, str] | None) -> tuple[str, ...]:
    """Return `--OPTION NAME=VALUE` for each item of `values`."""
    return repeat_option(option, [f"{name}={value}" for name, value in (values or {}).items()])


def replacement_options(kind: str, replacement: MountReplacement) -> tuple[str, ...]:
    """Return the options that replace a "secret" or "config"."""
    return (f"--{kind}-rm", replacement.old_name, f"--{kind}-add", str(replacement.new))
