"""Enable allure-pytest late, for a session that turns out to be a drill only after it was configured.

allure-pytest 2.16 enables itself in `pytest_configure` if `--alluredir` is set. This module repeats that code.
"""

import pytest
from allure_commons.logger import AllureFileLogger
from allure_pytest.listener import AllureListener  # type: ignore[import-untyped]

from swarmdrill._internal.reports.allure.interrupted import register_with_allure

ALLURE_LISTENER_NAME = "allure_listener"


def enable_allure(config: pytest.Config) -> None:
    """Start writing results to `--alluredir`, unless allure-pytest already does."""
    if config.pluginmanager.has_plugin(ALLURE_LISTENER_NAME):
        return
    listener = AllureListener(config)
    config.pluginmanager.register(listener, ALLURE_LISTENER_NAME)
    logger = AllureFileLogger(config.option.allure_report_dir, config.option.clean_alluredir)
    for plugin in (listener, logger):
        register_with_allure(config, plugin)
