"""What a pytest session is: a drill or not, controller or worker, and what it was asked for."""

from collections.abc import Callable, Collection, Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any, Protocol

import pytest

from swarmdrill.base import places
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.languages import localized
from swarmdrill.base.messages import of_error
from swarmdrill.base.plugins import ELSEWHERE
from swarmdrill.base.settings import OPTIONS, Settings, claims_of, unchecked
from swarmdrill.base.settings.files import beside
from swarmdrill.pytestplugin.options import flag_of, handed_on

if TYPE_CHECKING:
    from swarmdrill.swarm.logs import LogMark

# Keys of pytest's stash: of a session, and of an item.
DRILLS = pytest.StashKey[bool]()
CHECKED = pytest.StashKey[bool]()
FAILED = pytest.StashKey[bool]()
# The item that follows, None after the last one.
NEXT = pytest.StashKey[pytest.Item | None]()
# Whether the scenario came to its end, and so to all its verdicts.
THROUGH = pytest.StashKey[bool]()
MARK: "pytest.StashKey[LogMark]" = pytest.StashKey()
# What a controller tells its workers.
TOLD_TO_DRILL = "swarmdrill_drills"
_SETTINGS = pytest.StashKey[Settings]()


class Elsewhere(Protocol):
    """What the controller knows of workers on other hosts. `places` has what `place.found` said on each, by name."""

    @property
    def places(self) -> Mapping[str, Mapping[str, Any]]: ...

    @property
    def given_up(self) -> Mapping[str, str]:
        """Why hosts dropped out, by name."""

    def prepare(self, versions: Collection[str]) -> None:
        """Have each host build what machines with these engines are made from, before the first scenario."""

    def is_lost(self, node: object) -> bool:
        """Whether the host of that worker is gone."""

    def is_spare(self, node: object) -> bool:
        """Whether the worker took the place of a lost one, on a host that has as many as it carries already."""

    def spares(self) -> Collection[Any]:
        """The spare workers that were started, also those that are not ready yet."""

    def begins_again(self, node: object, nodeid: str) -> bool:
        """Whether the scenario that a lost worker was at goes to another one; no if it had come to its outcome."""


def elsewhere(config: pytest.Config) -> Elsewhere | None:
    """Where the workers are if not on this host; None where they are here, and where there are none."""
    found: Elsewhere | None = config.pluginmanager.get_plugin(ELSEWHERE)
    return found


def settings_of(config: pytest.Config) -> Settings:
    """What the session was asked for. Raises pytest.UsageError, in one line, when that is no good."""
    if _SETTINGS not in config.stash:
        try:
            flags = {option.name: flag_of(config, option.dest) for option in OPTIONS}
            config.stash[_SETTINGS] = Settings.read(_given(config), _ini(config), flags)
        except UsageProblem as problem:
            raise pytest.UsageError(localized(of_error(problem))) from None
    return config.stash[_SETTINGS]


def claims_file(config: pytest.Config) -> Path | None:
    """The user's own file of claims; whether it is there is not asked. No other setting is looked at."""
    return claims_of(_given(config), _ini(config))


def reports_of_shard(config: pytest.Config) -> Path | None:
    """The reports directory where the command line names a shard, else None. No setting is checked."""
    given = _given(config)
    return None if given["shard"] in (None, "all") else places.meant(unchecked("reports_dir", given, _ini(config)))


def _given(config: pytest.Config) -> Mapping[str, Any]:
    """What the command line says. A `swarmdrill` command hands on a default by its origin alone."""
    origins = handed_on(config)
    defaults = {option.name: option.default for option in OPTIONS if option.dest in origins}
    return {option.name: config.getoption(option.dest) or defaults.get(option.name) for option in OPTIONS}


def _ini(config: pytest.Config) -> Callable[[str], str | None]:
    """Reads an ini key."""

    def read(key: str) -> str | None:
        return beside(config.inipath, key, config.getini(key))

    return read


def is_drill(config: pytest.Config) -> bool:
    """Whether the session is known to drill by now (`swarmdrill.pytestplugin.drill.begin`)."""
    return config.stash.get(DRILLS, False)


def told_to_drill(config: pytest.Config) -> bool:
    """Whether this is a worker whose controller knows that it drills."""
    return bool(told(config).get(TOLD_TO_DRILL))


def controls_workers(config: pytest.Config) -> bool:
    """Whether the tests of this session run in workers of pytest-xdist: then it never collects them itself."""
    return getattr(config.option, "dist", "no") != "no" and not config.option.collectonly and not worker_id(config)


def parallel_workers(config: pytest.Config) -> int:
    """How many workers this process controls, 0 in a serial run and in a worker."""
    if not controls_workers(config):
        return 0
    # With -n xdist fills in `tx` itself. One can stand for several: `4*popen`.
    numbers = (str(each).partition("*")[0] for each in config.option.tx)
    return sum(int(number) if number.isdigit() else 1 for number in numbers)


def worker_id(config: pytest.Config) -> str:
    """The xdist worker this process is, empty for a serial run and for the controller."""
    return str(told(config).get("workerid", ""))


def worker_count(config: pytest.Config) -> int:
    """How many xdist workers there are, 0 in a serial run and in the controller."""
    return int(told(config).get("workercount", 0))


def told(config: pytest.Config) -> Mapping[str, Any]:
    """What the controller told this worker; nothing where it is none."""
    return getattr(config, "workerinput", {})
