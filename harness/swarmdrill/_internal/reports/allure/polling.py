"""Omit the harness's own polling from the Allure results of tests that pass. `events.jsonl` always has it."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import allure_commons
import pytest
from allure_commons.model2 import Status

from swarmdrill._internal.reports.allure.interrupted import register_with_allure


@dataclass
class PendingStep:
    """An Allure step that is kept or omitted once the outcome of its test is known."""

    result: Any  # Allure's `TestStepResult`
    is_optional: bool  # omit the step from a passing test, unless it has children or attachments
    attach: Callable[[], None] | None = None  # writes the step's attachment; called only if the step is kept


class PollingFilter:
    """A pytest and allure-commons plugin that drops a passing test's optional steps before Allure writes them."""

    def __init__(self, config: pytest.Config) -> None:
        self._pending: dict[int, PendingStep] = {}  # by the `id()` of the step's result
        self._reports: list[pytest.TestReport] = []
        self._failed_tests: set[str] = set()
        config.pluginmanager.register(self, "swarmdrill-polling")
        register_with_allure(config, self)

    def defer(self, step: PendingStep) -> PendingStep:
        """Register `step` to be kept or omitted when its test or fixture is written. `is_optional` may still change."""
        self._pending[id(step.result)] = step
        return step

    def pytest_runtest_logstart(self) -> None:
        self._reports.clear()

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        self._reports.append(report)

    @allure_commons.hookimpl(tryfirst=True)
    def report_result(self, result: Any) -> None:
        keep_all = not self._is_passing()
        if keep_all:
            self._failed_tests.add(result.uuid)
        self._filter(result, keep_all=keep_all)

    @allure_commons.hookimpl(tryfirst=True)
    def report_container(self, container: Any) -> None:
        """Filter the fixtures' steps. Keep them all if a fixture, or a test that uses it, did not pass."""
        fixtures = [*container.befores, *container.afters]
        keep_all = (
            not self._is_passing()
            or not self._failed_tests.isdisjoint(container.children)
            or any(fixture.status in (Status.FAILED, Status.BROKEN) for fixture in fixtures)
        )
        for fixture in fixtures:
            self._filter(fixture, keep_all=keep_all)

    def _is_passing(self) -> bool:
        # An interrupted call leaves no report.
        has_ended = any(report.when == "call" or report.skipped for report in self._reports)
        return has_ended and not any(report.failed for report in self._reports)

    def _filter(self, parent: Any, *, keep_all: bool) -> None:
        kept_steps = []
        for step in parent.steps:
            self._filter(step, keep_all=keep_all)
            pending = self._pending.pop(id(step), None)
            has_content = step.steps or step.attachments
            if pending and pending.is_optional and not has_content and not keep_all:
                continue
            if pending and pending.attach:
                pending.attach()
            kept_steps.append(step)
        parent.steps = kept_steps
