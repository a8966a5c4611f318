"""Whether the workers of a controller will find scenarios: it never collects, and has to know before they start.

In most sessions a look into the test files says no, and nothing else is done. Where one of them has a scenario, but the
command line selects among the tests, or there are other tests as well, another pytest is asked to collect.
"""

import ast
import os
import sys
from collections.abc import Iterable, Iterator, Sequence, Set
from fnmatch import fnmatch
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING

import pytest

from swarmdrill.base import places
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.languages import localized
from swarmdrill.base.messages import of_error
from swarmdrill.base.settings import OPTIONS
from swarmdrill.pytestplugin.collecting import catalogue
from swarmdrill.pytestplugin.options import SCENARIO, SCENARIO_NAMES
from swarmdrill.pytestplugin.session import settings_of

if TYPE_CHECKING:
    from swarmdrill.pytestplugin.collecting.collected import Collected

COLLECT_SECONDS = 60
# Names the file for a pytest that only collects. A worker is told by its controller.
VARIABLE = "SWARMDRILL_COLLECTED"
_ASKED: "pytest.StashKey[list[Collected] | None]" = pytest.StashKey()
# The settings that select scenarios, and with what a refusal begins of one that selects none.
_SELECTING = [option for option in OPTIONS if option.name in ("shard", "profile")]
_REFUSE = (
    *SCENARIO_NAMES,
    *(name for each in _SELECTING for name in (each.flag, each.long_flag, each.variable, each.ini)),
)
# A file that has a scenario imports the decorator from here.
_WORD = b"swarmdrill"
_DECORATOR = "scenario"


def drills(config: pytest.Config) -> bool:
    """Whether any test that the session will run is a scenario, as far as can be told without running its files."""
    files = list(_files(config))
    announcing = [file for file in files if announces(file)]
    if not announcing:
        return False
    if places.claims() is not None:
        _require_claims()
    _require_other_ids(announcing)
    if len(announcing) == len(files) and not _selects(config) and _named_are_in(files, config):
        return True
    found = scenarios(config)
    return found is None or bool(found)


def only_scenarios(config: pytest.Config) -> bool:
    """Whether the session was to look into files that have scenarios, and into no others."""
    files = list(_files(config))
    return bool(files) and all(announces(file) for file in files)


def scenarios(config: pytest.Config) -> "list[Collected] | None":
    """What another pytest collects, of what needs a cluster; None where it did not answer. Asked once."""
    if _ASKED not in config.stash:
        arguments = [str(argument) for argument in config.invocation_params.args]
        config.stash[_ASKED] = ask(arguments, config.invocation_params.dir)
    return config.stash[_ASKED]


def ask(arguments: Sequence[str], directory: Path) -> "list[Collected] | None":
    """What needs a cluster among what pytest selects with these arguments; None where that is not known.

    Raises pytest.UsageError where it selects what is not there, a scenario or a part of a shared run: workers would end
    with tracebacks.
    """
    from swarmdrill.base import programs  # noqa: PLC0415  (most sessions need none)
    from swarmdrill.pytestplugin.collecting import collected  # noqa: PLC0415  (it loads pydantic)

    command = [sys.executable, "-m", "pytest", *arguments, "-n0", "--collect-only", "-p", "no:cacheprovider"]
    with TemporaryDirectory(prefix="swarmdrill-") as temporary:
        told = Path(temporary) / "collected.json"
        ended = programs.run(command, cwd=directory, more={VARIABLE: str(told)}, timeout=COLLECT_SECONDS)
        if ended.status is None:
            return None
        refusal = ended.stderr.partition("ERROR: ")[2].strip()
        if refusal.startswith(_REFUSE):
            raise pytest.UsageError(refusal)
        return list(collected.read(told).scenarios.values()) if told.exists() else None


def _require_claims() -> None:
    """Refuse a bad file of claims here: a worker that cannot import its test files would only end."""
    from swarmdrill.results.claims import all_claims  # noqa: PLC0415  (it loads pydantic)

    try:
        all_claims()
    except UsageProblem as problem:
        raise pytest.UsageError(localized(of_error(problem))) from None


def _require_other_ids(files: Iterable[Path]) -> None:
    """Refuse an id of swarmdrill's own here, for the same reason."""
    try:
        for file in files:
            catalogue.require_others(file)
    except UsageProblem as problem:
        raise pytest.UsageError(localized(of_error(problem))) from None


def announces(file: Path) -> bool:
    """Whether there is a function in the file, or in a class of it, with the decorator `scenario` by any name."""
    try:
        text = file.read_bytes()
        if _WORD not in text:
            return False
        tree = ast.parse(text)
        names = {_DECORATOR, *_other_names(tree)}
        return any(_is_scenario(node, names) for node in _functions(tree))
    except (OSError, SyntaxError, ValueError):
        return False


def _functions(node: ast.AST) -> Iterator[ast.FunctionDef]:
    """Those that are there once the file is imported, also where it makes them under a condition."""
    for each in ast.iter_child_nodes(node):
        if isinstance(each, ast.FunctionDef):
            yield each
        elif not isinstance(each, (ast.AsyncFunctionDef, ast.Lambda)):
            yield from _functions(each)


def _other_names(tree: ast.Module) -> Iterator[str]:
    """Those of `from swarmdrill.pytestplugin.markers import scenario as drill`, and of `drill = markers.scenario`."""
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom):
            yield from (alias.asname for alias in node.names if alias.name == _DECORATOR and alias.asname)
        elif isinstance(node, ast.Assign) and _named(node.value) == _DECORATOR:
            yield from map(_named, node.targets)


def _is_scenario(function: ast.FunctionDef, names: Set[str]) -> bool:
    calls = [node.func for node in function.decorator_list if isinstance(node, ast.Call)]
    return any(_named(call) in names for call in calls)


def _named(node: ast.AST) -> str:
    """The last part of a name such as `markers.scenario`; nothing of what is no name."""
    return str(getattr(node, "id", getattr(node, "attr", "")))


def _files(config: pytest.Config) -> Iterator[Path]:
    """The test files that pytest will look into, by the names that it goes by."""
    patterns, pruned = config.getini("python_files"), config.getini("norecursedirs")
    for argument in config.args:
        path = config.invocation_params.dir / argument.partition("::")[0]
        if not path.is_dir():
            yield path
            continue
        for directory, inner, names in os.walk(path):
            inner[:] = [name for name in inner if not any(_matches(each, Path(directory, name)) for each in pruned)]
            for name in names:
                if any(_matches(each, Path(directory, name)) for each in patterns):
                    yield Path(directory, name)


def _matches(pattern: str, path: Path) -> bool:
    """Match as pytest does: a pattern with a slash applies to the end of the path, any other to the name."""
    if "/" not in pattern:
        return fnmatch(path.name, pattern)
    return fnmatch(path.as_posix(), pattern if pattern.startswith("/") else f"*/{pattern}")


def _named_are_in(files: Sequence[Path], config: pytest.Config) -> bool:
    """Whether each `--scenario` is one of swarmdrill's own in these files, whose ids are known without a collection."""
    named = config.getoption(SCENARIO, None) or ()
    return all(catalogue.ids(places.scenarios()).get(id_) in files for id_ in named)


def _selects(config: pytest.Config) -> bool:
    """Whether the command line leaves out some of what is in the files, other than by ids."""
    option = config.option
    named = ("keyword", "markexpr", "deselect", "lf", "ignore", "ignore_glob")
    if any("::" in argument for argument in config.args) or any(getattr(option, name, None) for name in named):
        return True
    settings = settings_of(config)
    return settings.shard is not None or settings.profile is not None
