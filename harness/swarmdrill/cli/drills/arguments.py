"""What pytest is told to drill swarmdrill's scenarios, or a user's: on this host, and on another that drills for it."""

import ast
import os
import shlex
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path

import pytest
from _pytest.config import get_config
from _pytest.pathlib import absolutepath

from swarmdrill.base import places
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.base.settings import OPTIONS, Option, Settings
from swarmdrill.report import last_run

# What a project may have of its own for swarmdrill's scenarios: fixtures of its conftest.py.
REPLACED = {"procedure", "stack"}
# For scenarios that draw nothing: Hypothesis's plugin loads all of it for its summary, which takes more than a second.
NOTHING_DRAWN = "-pno:hypothesispytest"


def pytest_arguments(given: Iterable[str], wanted: Mapping[str, str], settings: Settings, scenarios: Path) -> list[str]:
    """What pytest is told: the settings, what was `given` for it, and the scenarios where that names no file.

    `wanted` has the options that select scenarios, each with its origin as in `_options`. Files that are named are run
    as pytest runs them, with their project's configuration. For swarmdrill's own scenarios that is about other tests;
    of its conftest.py they have what was written for them.
    """
    given = list(given)
    options = {**_options(settings), **wanted}
    # A setting with an origin and no option has its default, whatever pytest finds in a variable or an ini file.
    origins = [*(_origin(each, settings) for each in OPTIONS if each.name in settings.named), *options.values()]
    named = named_files(given)
    root = _root(named) if named else scenarios.parent
    apart = [
        *("-c", os.devnull, "-o", "xfail_strict=true", "--strict-markers"),
        *_conftest(places.project() / "conftest.py", root),
    ]
    own = [
        *([] if named else apart),
        *_import_mode(named),
        *(f"--rootdir={root}", f"--confcutdir={root}", "-o", "console_output_style=classic"),
        *("-o", f"cache_dir={settings.state_dir / 'pytest'}", *_plugin()),
        *("-o", f"swarmdrill_origins={shlex.join(origins)}"),
        # This command has loaded modules already that pytest would rather have rewritten; no scenario is among them.
        *("-W", "ignore:Module already imported so cannot be rewritten:pytest.PytestAssertRewriteWarning"),
    ]
    if not {"--collect-only", "--co", "--junitxml", "--junit-xml"} & {word.partition("=")[0] for word in given}:
        own += [f"--junitxml={last_run.junit(settings.reports_dir)}", "-o", f"junit_suite_name={last_run.SUITE}"]
    return [*own, *options, *given, *([] if named else [str(scenarios)])]


def _import_mode(named: Sequence[Path]) -> tuple[str, ...]:
    """Named files are imported as their project says, unless two have the same name: only importlib can do that."""
    files = {file for path in named for file in (path.rglob("test_*.py") if path.is_dir() else [path])}
    return () if named and len({file.name for file in files}) == len(files) else ("--import-mode=importlib",)


def _conftest(file: Path, root: Path) -> tuple[str, ...]:
    """The option that has a project's own procedure or stack drilled, where its conftest.py has such a fixture."""
    if file.parent == root or not file.is_file():
        return ()
    try:
        names = set(_named_in(ast.parse(file.read_bytes())))
    except SyntaxError as problem:
        raise UsageProblem(
            said("{file}:{line}: {problem}", file=file, line=problem.lineno or 1, problem=problem.msg)
        ) from None
    return ("-o", f"swarmdrill_conftest={file}") if names & REPLACED else ()


def _named_in(module: ast.Module) -> Iterator[str]:
    """The fixtures that a module may have: its functions, what it imports, and the names that fixtures are given."""
    for node in ast.walk(module):
        match node:
            case ast.FunctionDef(name=name) | ast.alias(asname=str(name)) | ast.alias(name=name):
                yield name
            case ast.keyword(arg="name", value=ast.Constant(value=str(name))):
                yield name


def _root(named: Sequence[Path]) -> Path:
    """The repository of these files, wherever in it the command is typed; else what has them and this directory.

    Two files that are not below pytest's root can have the same node ids, and no conftest.py above it is read.
    """
    common = Path(os.path.commonpath([places.project(), *named]))
    return next((each for each in (common, *common.parents) if (each / ".git").exists()), common)


def named_files(given: Sequence[str]) -> list[Path]:
    """The files and directories, also those of node ids, in what is given for pytest, as its parser tells."""
    config = get_config()
    try:
        config.pluginmanager.consider_preparse(given, exclude_only=False)
        config.pluginmanager.load_setuptools_entrypoints("pytest11")
        words = config._parser.parse_known_args(given).file_or_dir
        return [absolutepath(word.partition("::")[0]) for word in words]
    except (pytest.UsageError, ImportError):
        # Pytest will say it.
        return []


def _plugin() -> tuple[str, ...]:
    """The plugin, by the name under which a conftest.py of a checkout loads it too."""
    return ("-p", "swarmdrill.pytestplugin.hooks")


def _options(settings: Settings) -> dict[str, str]:
    """The settings as options, where they are not the default; by names that no other plugin of pytest has.

    With each stands where it is from, which a refusal names: `swarmdrill_keep=SWARMDRILL_KEEP`.
    """
    return {
        option.long_flag if option.is_flag else f"{option.long_flag}={text}": _origin(option, settings)
        for option, text in typed(settings).items()
    }


def _origin(option: Option, settings: Settings) -> str:
    return f"{option.dest}={settings.origin[option.name]}"


def typed(settings: Settings) -> dict[Option, str]:
    """The settings that are not the default, as one types them; `yes` for a flag."""
    found: dict[Option, str] = {}
    for option in OPTIONS:
        value = getattr(settings, option.name)
        if isinstance(value, tuple):
            value = ",".join(value) or "yes"
        if option.is_flag:
            found |= {option: "yes"} if value else {}
        elif value is not None and str(value) != option.default:
            found[option] = str(value)
    return found
