"""Keep other projects' pytest plugins and variables out of the sessions that commands run for their own work."""

import os
from collections.abc import Iterator
from contextlib import contextmanager
from importlib.metadata import entry_points

_REQUIRED_PLUGINS = {"swarmdrill", "allure_pytest", "xdist", "xdist.looponfail"}
_VARIABLE_PREFIXES = ("PYTEST_", "ALLURE_TESTPLAN_")  # an Allure test plan deselects every test that it does not list


def options_blocking_other_plugins() -> list[str]:
    """Return the options that keep pytest from importing the installed plugins that swarmdrill does not need."""
    # PYTEST_DISABLE_PLUGIN_AUTOLOAD would also reach any pytest that a user's procedure starts.
    return [f"-pno:{name}" for name in sorted(entry_points(group="pytest11").names - _REQUIRED_PLUGINS)]


@contextmanager
def hiding_pytest_variables() -> Iterator[None]:
    """Remove pytest's variables from the environment of this process and its workers, until the block ends."""
    names = [name for name in os.environ if name.startswith(_VARIABLE_PREFIXES)]
    hidden = {name: os.environ.pop(name) for name in names}
    try:
        yield
    finally:
        os.environ.update(hidden)
