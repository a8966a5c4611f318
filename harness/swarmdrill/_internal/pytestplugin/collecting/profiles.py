"""Apply `--profile`, a file that lists the scenarios to run and the number of trials that each needs."""

import pytest

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.pytestplugin.items import needs_cluster, scenario_info_of
from swarmdrill._internal.pytestplugin.session import converting_usage_problems, settings_of, usage_error


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Keep only the profile's scenarios. Raises a usage error if one of them was not collected."""
    file = settings_of(config).profile if any(needs_cluster(item) for item in items) else None
    if file is None:
        return
    from swarmdrill._internal.reports.results.run_plan import read_profile  # noqa: PLC0415  (it loads pydantic)

    with converting_usage_problems():
        required_ids = read_profile(file).scenarios
    id_by_item = {item: info.id for item in items if (info := scenario_info_of(item))}
    if missing := [id_ for id_ in required_ids if id_ not in id_by_item.values()]:
        items.clear()  # or pytest would start a run with them despite the error
        origin = settings_of(config).origin["profile"]
        error = message(
            "{origin} {file}: scenario {missing:,} was not collected", origin=origin, file=file, missing=missing
        )
        raise usage_error(error)
    selected = [item for item in items if item in id_by_item and id_by_item[item] in required_ids]
    config.hook.pytest_deselected(items=[item for item in items if item not in selected])
    items[:] = selected
