"""Load the current project's conftest.py for the built-in scenarios, which are outside its directory."""

import sys
from importlib.util import module_from_spec, spec_from_file_location
from pathlib import Path

import pytest

CONFTEST_INI_KEY = "swarmdrill_conftest"


def load(config: pytest.Config) -> None:
    """Register the conftest.py as a plugin whose fixtures override ours. Raises UsageError if its import fails."""
    if not (path := config.getini(CONFTEST_INI_KEY)):
        return
    file = Path(path)
    spec = spec_from_file_location("conftest", file)
    assert spec is not None
    assert spec.loader is not None
    module = module_from_spec(spec)
    # Make its sibling modules importable, as pytest does.
    sys.path.insert(0, str(file.parent))
    sys.modules.setdefault("conftest", module)
    try:
        spec.loader.exec_module(module)
    except Exception as problem:
        raise pytest.UsageError(f"{file}: {type(problem).__name__}: {problem}") from problem
    # Under its file name, pytest would treat it as a conftest.py and apply it only to tests below its directory.
    config.pluginmanager.register(module, f"swarmdrill: {file.parent}")
