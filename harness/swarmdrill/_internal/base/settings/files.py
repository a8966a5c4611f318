"""Read settings from pytest's configuration files, for commands that run without pytest."""

import configparser
from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path
from typing import Any

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.documents.text_file import load_toml, read_text
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message

_PATH_KEYS = ("swarmdrill_claims", "swarmdrill_profile", "swarmdrill_daemon_json")
# File names and their tables, in pytest's search order (docs.pytest.org/en/stable/reference/customize.html).
_CONFIG_FILES = {
    "pytest.toml": ("pytest",),
    ".pytest.toml": ("pytest",),
    "pytest.ini": ("pytest",),
    ".pytest.ini": ("pytest",),
    "pyproject.toml": ("tool.pytest.ini_options", "tool.pytest"),
    "tox.ini": ("pytest",),
    "setup.cfg": ("tool:pytest",),
}


def ini_lookup(directory: Path | None = None) -> Callable[[str], str | None]:
    """Return a key lookup for the file that pytest would use in `directory`, by default the project directory.

    It uses only the first file with a pytest section, searching upwards. Raises UsageProblem for an unreadable file
    that may have swarmdrill's settings. Any other unreadable file counts as empty.
    """
    start = directory or locations.project_directory()

    def look_up(file: Path, section: Mapping[str, Any], key: str) -> str | None:
        value = section.get(key)
        return None if value is None else resolve_ini_path(file, key, str(value))

    for parent in (start, *start.parents):
        for name, tables in _CONFIG_FILES.items():
            section = _read_pytest_section(parent / name, tables)
            if section is not None:
                return partial(look_up, parent / name, section)
    return lambda _: None


def resolve_ini_path(file: Path | None, key: str, value: str | None) -> str | None:
    """Return `value`, resolved relative to the configuration file if `key` is a path setting."""
    if key in _PATH_KEYS and value and value != locations.NO_FILE and file is not None:
        return str(file.parent / value)
    return value


def _read_pytest_section(path: Path, tables: tuple[str, ...]) -> Mapping[str, Any] | None:
    """Return the first of `tables` that the file has; None if it has no pytest section."""
    if not path.is_file():
        return None
    try:
        section = next(filter(None, (_read_table(path, name) for name in tables)), None)
    except UsageProblem:
        if _may_have_settings(path):
            raise
        section = None
    # pytest.ini and pytest.toml count even if they are empty.
    return {} if section is None and "pytest." in path.name else section


def _may_have_settings(path: Path) -> bool:
    try:
        return b"swarmdrill_" in path.read_bytes().replace(b"\0", b"").lower()  # UTF-16 pads ASCII with zeros
    except OSError:
        return True


def _read_table(path: Path, name: str) -> Mapping[str, Any] | None:
    if path.suffix == ".toml":
        table: Any = load_toml(path)
        for part in name.split("."):
            table = table.get(part) if isinstance(table, dict) else None
        return table if isinstance(table, dict) else None
    parser = configparser.ConfigParser(interpolation=None)
    try:
        parser.read_string(read_text(path))
    except configparser.Error as problem:
        error = message("{path} cannot be read: {problem}", path=path, problem=" ".join(str(problem).split()))
        raise UsageProblem(error) from None
    return parser[name] if parser.has_section(name) else None
