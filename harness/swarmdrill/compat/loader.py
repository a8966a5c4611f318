"""Keep the import paths of released versions working, although their code has moved and been renamed.

Importing an old path, such as `swarmdrill.swarm.cluster`, gives a `ReleasedModule` that forwards to the current code.
`moves.json` says where that is. It is frozen, so nothing that it names may be renamed.
"""

import json
from functools import cache
from importlib import import_module
from importlib.abc import InspectLoader
from importlib.machinery import ModuleSpec, SourceFileLoader
from pathlib import Path
from types import ModuleType
from typing import Any, TypedDict

from swarmdrill.compat.aliases import OldPathModule, install_aliases
from swarmdrill.compat.keywords import with_released_keywords

TABLE = Path(__file__).with_name("moves.json")
_PREFIX = "swarmdrill."


class Moves(TypedDict):
    """The content of `moves.json`. Module paths are relative to `swarmdrill`, and names are `module:name`."""

    modules: dict[str, str]  # old module -> the module that replaces it
    # Old module -> {old name: current name}, for names that the replacing module lacks or has changed.
    names: dict[str, dict[str, str]]
    keywords: dict[str, dict[str, str]]  # current function or method -> {old parameter: current parameter}
    members: dict[str, dict[str, str]]  # current class -> {old member: current member}
    files: dict[str, str]  # old path in the wheel -> current path; setup.py copies these files


@cache
def moves() -> Moves:
    table: Moves = json.loads(TABLE.read_bytes())
    return table


@cache
def _current_names_by_old_name() -> dict[str, list[str]]:
    """Map each old name or module to its current names, regardless of its original location."""
    current_names: dict[str, list[str]] = {}
    for moved_names in moves()["names"].values():
        for old, target in moved_names.items():
            current_names.setdefault(old, []).append(target.partition(":")[2])
    for old_path, new_path in moves()["modules"].items():
        old_module, new_module = old_path.split(".")[-1], new_path.split(".")[-1]
        current_names.setdefault(old_module, []).append(new_module)
    return current_names


def install_released_members() -> None:
    """Add the old member and parameter names to the current classes. Calling this again does nothing."""
    install_aliases(_PREFIX, moves()["members"], moves()["keywords"])


def find_spec(name: str) -> ModuleSpec | None:
    """Return the spec of an old module, or None if there was no such module."""
    path = name.removeprefix(_PREFIX)
    if path not in moves()["modules"]:
        return None
    install_released_members()
    is_package = any(each.startswith(f"{path}.") for each in moves()["modules"])
    return ModuleSpec(name, _ReleasedLoader(path), is_package=is_package)


class ReleasedModule(OldPathModule):
    """Stands in for an old module. Reading, patching or deleting a name acts on that name's current place."""

    def __getattribute__(self, name: str) -> Any:
        own_attributes = super().__getattribute__("__dict__")
        if name == "__all__":
            return [each for each in _list_names(self) if not each.startswith("_")]
        # Look in this order: the module's own attributes, its old submodules, then the current code.
        if name.startswith("__") or (name == "pytest_plugins" and name in own_attributes):
            return super().__getattribute__(name)
        if f"{self.__name__}.{name}".removeprefix(_PREFIX) in moves()["modules"]:
            return import_module(f"{self.__name__}.{name}")
        module, attribute = _locate(self, name)
        if not hasattr(module, attribute):
            raise AttributeError(f"module {self.__name__!r} has no attribute {name!r}")
        keywords = moves()["keywords"].get(f"{module.__name__.removeprefix(_PREFIX)}:{attribute}")
        value = getattr(module, attribute)
        # This is not a cache: each read looks the value up again. It is stored because pytest's monkeypatch undoes a
        # patch by deleting the name, unless it finds that name in `__dict__`.
        own_attributes[name] = with_released_keywords(value, tuple(keywords.items())) if keywords else value
        return own_attributes[name]

    def __setattr__(self, name: str, value: object) -> None:
        # The import system sets each submodule on its parent. That is not a patch, so it is not forwarded.
        if not name.startswith("__") and not isinstance(value, ReleasedModule):
            setattr(*_locate(self, name), value)
        super().__setattr__(name, value)

    def __delattr__(self, name: str) -> None:
        vars(self).pop(name, None)
        delattr(*_locate(self, name))

    def __dir__(self) -> list[str]:
        # For a pytest plugin, list only `pytest_plugins` (see `exec_module`). pytest registers the hooks and fixtures
        # of the current module, and would register them a second time if it found them here too.
        return ["pytest_plugins"] if "pytest_plugins" in vars(self) else _list_names(self)


def _locate(released: ModuleType, name: str) -> tuple[ModuleType, str]:
    """Return the current module and attribute behind a name of an old module."""
    path = released.__name__.removeprefix(_PREFIX)
    # A name without an entry of its own is unchanged, in the module that replaces the old one.
    current = moves()["names"].get(path, {}).get(name) or f"{moves()['modules'][path]}:{name}"
    module, _, attribute = current.partition(":")
    target = import_module(_PREFIX + module)
    if not hasattr(target, attribute):
        # Tests also patch names that the old module only imported. Look for such an import under its current name.
        candidates = _current_names_by_old_name().get(name, ())
        attribute = next((each for each in candidates if each in vars(target)), attribute)
    return target, attribute


def _list_names(released: ModuleType) -> list[str]:
    path = released.__name__.removeprefix(_PREFIX)
    current_module = import_module(_PREFIX + moves()["modules"][path])
    current_names = [each for each in dir(current_module) if not each.startswith("__")]
    return sorted({*current_names, *moves()["names"].get(path, {})})


class _ReleasedLoader(InspectLoader):
    def __init__(self, path: str) -> None:
        self._old_path = path
        self._current_name = _PREFIX + moves()["modules"][path]

    def create_module(self, spec: ModuleSpec) -> ModuleType:
        return ReleasedModule(spec.name)

    def exec_module(self, module: ModuleType) -> None:
        current = import_module(self._current_name)
        vars(module).update(__doc__=current.__doc__, __file__=current.__file__)
        # If pytest loads an old module as a plugin, `pytest_plugins` makes it load the current code.
        if self._old_path == "pytestplugin.entry":  # pytest has registered the current module as an entry point
            vars(module)["pytest_plugins"] = current.pytest_plugins
        elif self._old_path.startswith("pytestplugin.") or any(each.startswith("pytest_") for each in vars(current)):
            vars(module)["pytest_plugins"] = (self._current_name,)

    def get_source(self, _: str) -> str:
        """Return the program that `python -m` runs for this module."""
        return f"import runpy; runpy.run_module({self._current_name!r}, run_name='__main__', alter_sys=True)"

    def get_data(self, path: str) -> bytes:
        """Read a file for `pkgutil.get_data`, which looks beside the current module."""
        return Path(path).read_bytes()

    def get_resource_reader(self, _: str) -> Any:
        """Give `importlib.resources` the files of the current package."""
        loader = SourceFileLoader(self._current_name, str(import_module(self._current_name).__file__))
        return loader.get_resource_reader(self._current_name)
