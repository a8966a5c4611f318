"""A session that drills: what it refuses, who hears of it, and what happens around each of its scenarios.

Loaded only where there is a scenario: it brings the lab and every report with it.
"""

import signal
from collections.abc import Generator, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from typing import Any

import pytest

from swarmdrill.base import places
from swarmdrill.base.directories import claim_state
from swarmdrill.base.errors import ConditionNotMet, LabBroken, UsageProblem, is_of_a_test
from swarmdrill.base.languages import localized
from swarmdrill.base.messages import of_error, quoted, said
from swarmdrill.base.plugins import REPORTING
from swarmdrill.base.settings import Settings
from swarmdrill.machines import hosts, removal
from swarmdrill.observe import diagnostics, vouching
from swarmdrill.observe.verdicts import Judgement, judged, not_of_the_scenario
from swarmdrill.procedures import loading
from swarmdrill.pytestplugin import pause
from swarmdrill.pytestplugin.collecting import last_junit
from swarmdrill.pytestplugin.items import about_of, claims_of, engine_of, title_of
from swarmdrill.pytestplugin.labels import Labels
from swarmdrill.pytestplugin.preflight import check_host, require_writable
from swarmdrill.pytestplugin.record.failure_words import reworded_failures
from swarmdrill.pytestplugin.record.onlooker import ONLOOKER, Onlooker
from swarmdrill.pytestplugin.reporting import Reporting
from swarmdrill.pytestplugin.session import (
    CHECKED,
    DRILLS,
    FAILED,
    MARK,
    NEXT,
    THROUGH,
    controls_workers,
    elsewhere,
    is_drill,
    parallel_workers,
    settings_of,
    worker_id,
)
from swarmdrill.pytestplugin.xdist.room import Admission
from swarmdrill.results import sources
from swarmdrill.results.claims import all_claims
from swarmdrill.swarm.cluster import Cluster

# The fixture that has the lab.
KEEPER = "_swarmdrill_keeper"


def begin(config: pytest.Config) -> None:
    """From here on the session is a drill: show what happens. Does nothing where it is one already.

    What the last run left stays until `check` has looked at the host; a worker's controller has done that.
    Raises pytest.UsageError where the session cannot have what it was asked for.
    """
    if is_drill(config):
        return
    settings = settings_of(config)
    with _refusing(config):
        claim_state(settings.state_dir)
        require_writable(settings.reports_dir, settings.origin["reports_dir"])
        if parallel_workers(config):
            _require_serial(settings)
        # The user's own may be no good.
        all_claims()
        loading.named(settings.procedure)
        reporting = Reporting(config, settings)
    config.stash[DRILLS] = True
    places.keep_state_in(settings.state_dir)
    # A job that is cancelled gets SIGTERM; it has to end like Ctrl-C, with everything taken down.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    config.pluginmanager.register(reporting, REPORTING)
    config.pluginmanager.register(Around(settings), "swarmdrill-around")
    if not controls_workers(config):
        config.pluginmanager.register(Labels(settings), "swarmdrill-labels")
    reporting.subscribe()
    if worker_id(config):
        reporting.open_files()
        config.pluginmanager.register(Admission(settings.state_dir / "drilling"), "swarmdrill-admission")


def _require_serial(settings: Settings) -> None:
    """Raise UsageProblem where workers cannot have what was asked for."""
    if settings.reuse:
        origin = settings.origin["reuse"]
        raise UsageProblem(said("{origin} uses a single lab, so it cannot be used with -n", origin=origin))
    if settings.pause:
        origin = settings.origin["pause"]
        raise UsageProblem(said("{origin} needs this terminal, so it cannot be used with -n", origin=origin))


def remember_sources(items: Iterable[pytest.Item]) -> None:
    """Take the digests of the scenarios' sources now that they are loaded: the user may edit them during a drill."""
    for item in items:
        if about_of(item):
            sources.digest_of(item.path)


def check(config: pytest.Config) -> None:
    """Refuse what this host cannot do, and remove what dead runs left, before any scenario starts.

    Raises pytest.UsageError, or ends the session where the host itself is broken: what the last run left stays.
    """
    # Other hosts were looked at before there was a session.
    if elsewhere(config) is None:
        with _refusing(config):
            check_host(settings_of(config), labs=parallel_workers(config) or 1)
        config.stash[CHECKED] = True
    reporting: Any = config.pluginmanager.get_plugin(REPORTING)
    reporting.open_files()


@contextmanager
def _refusing(config: pytest.Config) -> Iterator[None]:
    """End the session where it cannot have what it was asked for, with the JUnit file of the last run as it was."""
    try:
        yield
    except UsageProblem as problem:
        last_junit.keep(config)
        raise pytest.UsageError(localized(of_error(problem))) from None
    except (LabBroken, OSError) as problem:
        last_junit.keep(config)
        pytest.exit(
            localized(said("nothing was drilled: {problem}", problem=problem)),
            returncode=pytest.ExitCode.INTERNAL_ERROR,
        )


@contextmanager
def _missed() -> Iterator[None]:
    """Have what ends a scenario by `pytest.fail`, which is no Exception, as the expectation or the error that it is.

    `pytest.raises` ends with it too, and a time-out of pytest-timeout, which is not the scenario's and no answer.
    """
    try:
        yield
    except pytest.xfail.Exception:
        raise
    except pytest.fail.Exception as problem:
        if not is_of_a_test(problem):
            raise not_of_the_scenario(problem) from problem
        first, _, others = str(problem).partition("\n")
        raise ConditionNotMet(quoted(first), others) from problem


class Around:
    """The part of the plugin that stands around each scenario of a drill; `settings` is what the run was asked for."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings

    def pytest_sessionstart(self, session: pytest.Session) -> None:
        """A controller of workers looks at the host before they start."""
        check(session.config)

    @pytest.hookimpl(trylast=True)
    def pytest_unconfigure(self, config: pytest.Config) -> None:
        """Remove the labs of workers that were killed; their locks went with them."""
        if config.stash.get(CHECKED, False):
            removal.reap(hosts.asked_for(settings_of(config)))

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_teardown(self, item: pytest.Item, nextitem: pytest.Item | None) -> None:
        """Remember which scenario follows: a lab that it does not use needs no reset. Let the user look before that."""
        item.stash[NEXT] = nextitem
        keeper = getattr(item, "funcargs", {}).get(KEEPER)
        if self._settings.pause and keeper is not None and keeper.lab and item.stash.get(FAILED, False):
            pause.until_looked_at(item.config, keeper.lab, self._settings.pause.minutes)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_call(self, item: pytest.Item) -> Generator[None, None, None]:
        """Judge the scenario; where it fails, ask every machine what it knows before anything is cleaned up."""
        cluster = getattr(item, "funcargs", {}).get("cluster")
        judgement = Judgement(self._settings.engine)
        if about := about_of(item):
            judgement = Judgement(engine_of(item, self._settings), named=about.claims, owed=claims_of(item))
        if cluster is not None:
            judgement = vouching.vouched_by(cluster, judgement)
        try:
            with self._looked_at(item, cluster), reworded_failures(), judged(judgement), _missed():
                result = yield
                item.stash[THROUGH] = True
            return result
        except (pytest.skip.Exception, pytest.xfail.Exception):
            with reworded_failures():
                judgement.require_no_surprise()
            raise
        except Exception:
            item.stash[FAILED] = True
            if cluster is not None and MARK in item.stash:
                diagnostics.collect(cluster, item.stash[MARK])
            raise

    def _looked_at(self, item: pytest.Item, cluster: object) -> AbstractContextManager[None]:
        """Keep what the timeline needs. A project's own fixture may be called `cluster` too."""
        if not isinstance(cluster, Cluster):
            return nullcontext()
        onlooker = item.stash[ONLOOKER] = Onlooker(cluster.machines, title_of(item))
        return onlooker.all_the_while() if self._settings.record_states else onlooker.at_the_end()
