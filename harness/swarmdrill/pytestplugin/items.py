"""What a scenario is as pytest's item: its title, its name without the trial, its lab, how long it may take."""

import dataclasses
import re
from typing import Any

import pytest

from swarmdrill.base.messages import Message, quoted, said
from swarmdrill.base.settings import Settings
from swarmdrill.pytestplugin.markers import CASE_MARKER, MARKER, About, AboutCase

TRIAL = "trial"
CLUSTER = "cluster"
PROCEDURE = "procedure"
# Seconds on containers, by estimate: what every scenario does, and an election after each restart of all managers.
BASE_SECONDS = 15.0
RESTART_SECONDS = 20.0
# Seconds to take a lab down and boot another, while nine others drill on two cores (10 to 60 s on 2026-12-19).
# Too high a value hardly delays the end of a drill; too low a value does (test_scheduler.py).
LAB_SECONDS = 50.0


def about_of(item: pytest.Item) -> About | None:
    """What the scenario says of itself; None where the item is no scenario."""
    marker = item.get_closest_marker(MARKER)
    return marker.args[0] if marker and marker.args and isinstance(marker.args[0], About) else None


def title_of(item: pytest.Item) -> Message:
    """What a person reads for the scenario: its title and the parameters, without the trial."""
    about, case = about_of(item), case_of(item)
    title = about.title if about else quoted(item.name)
    return said("{title}: {case}", title=title, case=case) if case else title


def case_of(item: pytest.Item) -> str:
    """The ids of the item's parameters, without the trial; empty where it has none."""
    callspec: Any = getattr(item, "callspec", None)
    return without_trial(f"[{callspec.id}]", trial_of(item))[1:-1] if callspec else ""


def trial_of(item: pytest.Item) -> int | None:
    """Which trial of its scenario the item is, from 1; None where scenarios run once."""
    callspec: Any = getattr(item, "callspec", None)
    return callspec.params.get(TRIAL) if callspec else None


def name_of(item: pytest.Item) -> str:
    """What results keep the scenario under, the same for all trials: `restore-one[leader]`.

    It has no path in it, so that files can be moved. An item that is no scenario is kept under its node id.
    """
    about, case = about_of(item), case_of(item)
    if about is None:
        return without_trial(item.nodeid, trial_of(item))
    return f"{about.id}[{case}]" if case else about.id


def trial_in(nodeid: str) -> int | None:
    """The trial that a node id ends with, where there is no item to ask."""
    match = re.search(rf"[\[-]{TRIAL}(\d+)\]$", nodeid)
    return int(match[1]) if match else None


def without_trial(nodeid: str, trial: int | None) -> str:
    """`test_a[leader-trial3]` is `test_a[leader]`, and `test_a[trial3]` is `test_a`."""
    if trial is None:
        return nodeid
    rest = nodeid.removesuffix(f"{TRIAL}{trial}]")
    return f"{rest[:-1]}]" if rest.endswith("-") else rest.removesuffix("[")


def claims_of(item: pytest.Item) -> tuple[str, ...]:
    """The claims that the scenario checks: its case's, where that names some, else all that it names."""
    about, row = about_of(item), _row_of(item)
    if row and row.claims is not None:
        return row.claims
    return about.claims if about else ()


def needs_of(item: pytest.Item) -> tuple[str, ...]:
    """What the machines must have."""
    about = about_of(item)
    return about.needs if about else ()


def needs_cluster(item: pytest.Item) -> bool:
    """Whether it is a scenario, or asks for this plugin's fixture `cluster` and not for another one of that name."""
    return bool(about_of(item)) or _gets(item, CLUSTER)


def procedure_of(item: pytest.Item, asked: str) -> str:
    """What results call the procedure that the scenario drills; "" where it asks for none.

    That is the name that was `asked` for, or where somebody has a fixture of that name, the fixture's place:
    `conftest:procedure`. What it comes to is no evidence about any other.
    """
    found = _fixture(item, PROCEDURE)
    if found is None:
        return ""
    return asked if _is_ours(found) else f"{found.func.__module__}:{found.func.__name__}"


def is_given_a_procedure(item: pytest.Item) -> bool:
    """Whether it drills the procedure that the run was asked for, and not one of somebody's fixture."""
    return _gets(item, PROCEDURE)


def wants_the_document(item: pytest.Item) -> bool:
    """Whether it goes through the steps of the document's procedure: it says so by the type, `DocumentProcedure`."""
    type_ = getattr(getattr(item, "function", None), "__annotations__", {}).get(PROCEDURE)
    return getattr(type_, "__name__", type_) == "DocumentProcedure"


def leave_to_others(item: pytest.Item) -> None:
    """Give a test another plugin's fixture, where that has one of the same name: pytest takes the last in the row.

    What this plugin's own would have asked for is no business of the test then.
    """
    info: Any = getattr(item, "_fixtureinfo", None)
    known = getattr(info, "name2fixturedefs", {})
    contested = [name for name, fixtures in known.items() if len(fixtures) > 1 and _is_ours(fixtures[-1])]
    if not contested:
        return
    for name in contested:
        known[name] = sorted(known[name], key=_is_ours, reverse=True)
    info.names_closure[:] = [
        name
        for name in info.names_closure
        if name in info.initialnames or name not in known or not _is_ours(known[name][-1])
    ]


def _is_ours(fixture: Any) -> bool:
    return bool(fixture.func.__module__.startswith(f"{__package__}."))


def _gets(item: pytest.Item, name: str) -> bool:
    """Whether it asks for this plugin's fixture of that name."""
    found = _fixture(item, name)
    return found is not None and _is_ours(found)


def _fixture(item: pytest.Item, name: str) -> Any:
    """The item's fixture of that name, wherever it is defined; None if it is not requested or does not exist."""
    if name not in getattr(item, "fixturenames", ()):
        return None
    fixtures = getattr(getattr(item, "_fixtureinfo", None), "name2fixturedefs", {}).get(name)
    return fixtures[-1] if fixtures else None


def settings_for(item: pytest.Item, settings: Settings) -> Settings:
    """What the run was asked for, with the machines that the scenario needs: how many, and with which engine.

    Raises UsageProblem where the run's engine is in no catalogue.
    """
    about, row = about_of(item), _row_of(item)
    shapes = [each.shape.given() for each in (about, row) if each and each.shape]
    wanted = {name: value for shape in shapes for name, value in shape.items()}
    return dataclasses.replace(
        settings, **{name: value(settings.engine) if callable(value) else value for name, value in wanted.items()}
    )


def engines_of(item: pytest.Item, settings: Settings) -> tuple[str, ...]:
    """The engine version that the scenario's machines begin with, and the one that it gives them, if any.

    Raises UsageProblem where the run's engine is in no catalogue.
    """
    begins = settings_for(item, settings).engine
    about, row = about_of(item), _row_of(item)
    exchanged = [each.shape.engine_after for each in (row, about) if each and each.shape and each.shape.engine_after]
    return (begins, *(after(settings.engine) if callable(after) else after for after in exchanged[:1]))


def engine_of(item: pytest.Item, settings: Settings) -> str:
    """The engine version that the scenario is about; both where it exchanges them: `26.1.5 to 28.5.2`.

    Raises UsageProblem where the run's engine is in no catalogue.
    """
    return " to ".join(engines_of(item, settings))


def _row_of(item: pytest.Item) -> AboutCase | None:
    """What the item's parameters say of themselves."""
    marker = item.get_closest_marker(CASE_MARKER)
    return marker.args[0] if marker else None


def shape_of(item: pytest.Item, settings: Settings) -> str:
    """In what the scenario's lab differs from what the run was asked for, `managers=5`; "" where it does not."""
    asked, wanted = dataclasses.asdict(settings), dataclasses.asdict(settings_for(item, settings))
    return " ".join(f"{name}={value}" for name, value in sorted(wanted.items()) if value != asked[name])


def estimated_seconds(item: pytest.Item) -> float:
    """How long the scenario will probably take where no earlier run is known: by the restarts that it states.

    The boot of its lab is not in it.
    """
    about = about_of(item)
    return BASE_SECONDS + RESTART_SECONDS * (about.restarts if about else 0)
