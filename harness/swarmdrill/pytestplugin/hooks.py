"""The pytest plugin: its markers, and the moment from which on a session is a drill.

Pytest loads it in every session wherever swarmdrill is installed, so it asks nothing and loads nothing of the lab until
a session is known to drill. A session that runs its tests itself knows it when it has collected them: one of them is a
scenario, or asks for the fixture `cluster`. A controller of parallel workers never collects, and opens its reports
before they do: it looks into the test files (`collecting.foresight`).
"""

import pytest

from swarmdrill.base import places
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.languages import localized
from swarmdrill.base.messages import of_error
from swarmdrill.base.settings import OPTIONS, PROCEDURES, PROVIDERS, Settings
from swarmdrill.pytestplugin.collecting import foresight, last_junit, projects
from swarmdrill.pytestplugin.items import (
    about_of,
    is_given_a_procedure,
    leave_to_others,
    needs_cluster,
    needs_of,
    settings_for,
    wants_the_document,
)
from swarmdrill.pytestplugin.markers import CASE_MARKER, MARKER
from swarmdrill.pytestplugin.session import (
    claims_file,
    controls_workers,
    reports_of_shard,
    settings_of,
    told_to_drill,
    worker_id,
)

pytest_plugins = (
    "swarmdrill.pytestplugin.collecting.collection",
    "swarmdrill.pytestplugin.fixtures",
    "swarmdrill.pytestplugin.options",
    "swarmdrill.pytestplugin.collecting.profiles",
    "swarmdrill.pytestplugin.collecting.repeat",
    "swarmdrill.pytestplugin.collecting.sharding",
    "swarmdrill.pytestplugin.xdist.hooks",
)


@pytest.hookimpl(tryfirst=True)
def pytest_configure(config: pytest.Config) -> None:
    """Check the options that were given, and let a controller of workers begin its drill before it starts them."""
    config.addinivalue_line("markers", f"{MARKER}(about): a drill; set by markers.scenario")
    config.addinivalue_line("markers", f"{CASE_MARKER}(about): one case of a drill; set by markers.case")
    _note_a_shard(config)
    # Before the first test file is imported, which may name one of them.
    if (own := claims_file(config)) != places.claims():
        places.take_claims_from(own)
    if any(config.getoption(option.dest) is not None for option in OPTIONS):
        settings_of(config)
    projects.load(config)
    if controls_workers(config) and foresight.drills(config):
        from swarmdrill.pytestplugin import drill  # noqa: PLC0415  (it loads the lab, and every report)

        drill.begin(config)


def _note_a_shard(config: pytest.Config) -> None:
    """Before anything can be refused. A variable alone does not count: other tests of the job see that too."""
    reports = reports_of_shard(config)
    if reports is None or worker_id(config) or _only_looks(config) or config.option.help:
        return
    from swarmdrill.report import attempts  # noqa: PLC0415  (it loads pydantic)

    attempts.begin("pytest", reports)
    attempts.remove_junit(reports)


def pytest_exception_interact(call: pytest.CallInfo[object], report: object) -> None:
    """End the session where a test file cannot be imported because of what it was asked for: a bad file of claims."""
    if isinstance(report, pytest.CollectReport) and call.excinfo and isinstance(call.excinfo.value, UsageProblem):
        raise pytest.UsageError(localized(of_error(call.excinfo.value)))


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Skip what these machines cannot do, and what the procedure that was asked for cannot."""
    try:
        for item in items:
            if needs_cluster(item):
                _skip_what_machines_cannot(item, settings_of(config))
                _skip_what_the_procedure_cannot(item, settings_of(config))
    except UsageProblem as problem:
        raise pytest.UsageError(localized(of_error(problem))) from None


def pytest_itemcollected(item: pytest.Item) -> None:
    """Step back where another plugin has a fixture of the same name; only a scenario wants this one's."""
    if not about_of(item):
        leave_to_others(item)


# After all deselection; before reports are opened and the first scenario is set up.
@pytest.hookimpl(tryfirst=True)
def pytest_collection_finish(session: pytest.Session) -> None:
    """Begin the drill where one of the tests that were collected is one."""
    config = session.config
    if config.option.collectonly or not session.items:
        last_junit.keep_where_a_drill_was_asked_for(config)
    if not any(needs_cluster(item) for item in session.items):
        return
    settings_of(config)
    # Where the controller of this worker did not foresee it, the fixture `cluster` says so.
    if _only_looks(config) or (worker_id(config) and not told_to_drill(config)):
        return
    from swarmdrill.pytestplugin import drill  # noqa: PLC0415  (it loads the lab, and every report)

    drill.begin(config)
    drill.remember_sources(session.items)
    if not worker_id(config):
        drill.check(config)


def _only_looks(config: pytest.Config) -> bool:
    """Whether pytest was only asked to show what it would do."""
    looks = ("collectonly", "showfixtures", "show_fixtures_per_test", "setupplan")
    return any(getattr(config.option, name, False) for name in looks)


def _skip_what_machines_cannot(item: pytest.Item, settings: Settings) -> None:
    """Mark a scenario that needs what the machines do not have, with what that is."""
    from swarmdrill.machines import capabilities, registry  # noqa: PLC0415  (they load the providers)

    needs = needs_of(item)
    provider = registry.asked_for(settings) if needs else None
    if provider and (lacking := capabilities.lacking(provider, needs)):
        others = (registry.named(name, provider.host) for name in PROVIDERS)
        able = next((f"; run it with --provider={o.name}" for o in others if not capabilities.lacking(o, needs)), "")
        item.add_marker(pytest.mark.skip(reason=f"provider {provider.name} has no {lacking}{able}"))
    shape = settings_for(item, settings)
    if settings.reuse and shape != settings:
        needed = f"{shape.managers} managers and {shape.workers} workers with engine {shape.engine}"
        item.add_marker(pytest.mark.skip(reason=f"needs {needed}, which the reused lab lacks"))
    elif settings.reuse and capabilities.ENGINE_CHANGE in needs:
        item.add_marker(pytest.mark.skip(reason="changes the Docker version, so it cannot run in a reused lab"))


def _skip_what_the_procedure_cannot(item: pytest.Item, settings: Settings) -> None:
    """Mark a scenario that goes through the document's own steps, where another procedure is drilled."""
    if settings.procedure == PROCEDURES[0] or not (is_given_a_procedure(item) and wants_the_document(item)):
        return
    from swarmdrill.procedures import document, loading  # noqa: PLC0415  (they load the lab)

    if not isinstance(loading.named(settings.procedure), document.DocumentProcedure):
        reason = f"needs the steps of the cold backup, which the procedure {settings.procedure} lacks"
        item.add_marker(pytest.mark.skip(reason=reason))
