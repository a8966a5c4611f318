"""Give the objects from swarmdrill's fixtures the member names of earlier releases.

Importing an old module path adds those names. A test or a procedure can also get a cluster without importing anything.
"""

import pytest


@pytest.hookimpl(tryfirst=True)
def pytest_fixture_setup(fixturedef: "pytest.FixtureDef[object]") -> None:
    if fixturedef.func.__module__ == "swarmdrill._internal.pytestplugin.fixtures":
        from swarmdrill.compat import loader  # noqa: PLC0415  (sessions without these fixtures do not need it)

        loader.install_released_members()
