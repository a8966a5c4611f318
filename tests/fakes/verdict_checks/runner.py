"""Runs a scenario function on the simulated swarm, and judges it as `pytestplugin.scenario_run` does."""

import importlib.util
import inspect
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field, replace
from functools import cache
from pathlib import Path
from types import ModuleType, SimpleNamespace
from typing import Any
from unittest.mock import patch

from fakes import ROOT
from fakes.clock import FakeClock
from fakes.simulator.daemon import time_at
from fakes.simulator.lab import simulated_lab
from fakes.simulator.simulation import Simulation
from fakes.verdict_checks import fake_inspector
from fakes.verdict_checks.patches import simulated_environment
from fakes.verdict_checks.verdict_hooks import VerdictHooks, intercept_verdicts
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.events import Event, Outcome, StepStarted, VerdictGiven
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload.example_stack import write_compose_file, write_index
from swarmdrill._internal.lab.workload.stack import Stack
from swarmdrill._internal.observe import lab_guard
from swarmdrill._internal.observe.assertions import Judgement, use_judgement
from swarmdrill._internal.procedures import copy_checks as procedure_looks
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.pytestplugin.markers import scenario_info_of_function
from swarmdrill._internal.reports.results.precedence import trial_verdict
from swarmdrill._internal.reports.results.records import ScenarioRecord, Verdict

# A setup: changes the simulation before or during a scenario.
Setup = Callable[[Simulation, Cluster], None]


def no_setup(_: Simulation, __: Cluster) -> None:
    """Leave the simulation unchanged."""


@dataclass(frozen=True)
class ScenarioResult:
    """A scenario's result: the record that a real run would store, its error, and its number of verdicts."""

    record: ScenarioRecord
    error: Exception | None
    given: int

    def outcome_of(self, claim: str) -> Outcome | None:
        """Return the claim's outcome, as a report would show it."""
        return trial_verdict(claim, self.record)

    def __str__(self) -> str:
        verdict_lines = "".join(
            f"\n  {each.claim} {each.outcome}: {each.observed[:200]}" for each in self.record.verdicts
        )
        return f"{self.record.status}: {self.record.reason}{verdict_lines}"


@dataclass(frozen=True)
class ScenarioCase:
    """A scenario with its parameters and the size of its swarm.

    Args:
        file: its path below `scenarios/`, without the suffix.
        name: the name of its function.
        clocked: the modules that must read simulated time, because a verdict depends on a duration.
        begins: a setup for the ways in which `engine` differs from 26.1.5.
    """

    file: str
    name: str
    parameters: Mapping[str, Any] = field(default_factory=dict)
    managers: int = 3
    workers: int = 0
    engine: str = "26.1.5"
    clocked: Sequence[ModuleType] = ()
    begins: Setup = no_setup

    @property
    def scenario(self) -> Callable[..., None]:
        """The scenario's function."""
        function: Callable[..., None] = getattr(load_scenario_module(self.file), self.name)
        return function

    def run(
        self, time: FakeClock, scratch: Path, *, setup: Setup = no_setup, hooks: VerdictHooks | None = None
    ) -> ScenarioResult:
        """Apply the setup `setup` and run the scenario. `hooks` intercepts its verdicts.

        Raises AssertionError if the scenario sent a command that the simulation does not know.
        """
        with simulated_environment(time):
            return self._run(time, scratch, setup, hooks or VerdictHooks())

    def _run(self, time: FakeClock, scratch: Path, before: Setup, watch: VerdictHooks) -> ScenarioResult:
        world, cluster = simulated_lab(time, managers=self.managers, workers=self.workers)
        self.begins(world, cluster)
        before(world, cluster)
        scenario, verdicts, error, through = self.scenario, list[Verdict](), None, False

        def hear(event: Event) -> None:
            match event:
                case VerdictGiven():
                    texts = {"expected": str(event.expected), "observed": str(event.observed)}
                    verdicts.extend(Verdict(claim, event.outcome, **texts) for claim in event.claims or ("",))
                case StepStarted(phase=True):
                    watch.phase()

        read = patch.object(procedure_looks, "inspect_copy", fake_inspector.simulated_inspector(world))
        with _subscribed(hear), intercept_verdicts(scenario, watch), read, _clocked(self.clocked, world):
            try:
                with use_judgement(self._judgement(scenario, cluster)):
                    scenario(**self._arguments(scenario, cluster, scratch))
                    through = True
            except Exception as problem:
                error = problem
        assert world.unknown_commands == [], f"the simulation was asked what it does not know: {world.unknown_commands}"
        return ScenarioResult(
            replace(_record(scenario, error, verdicts, through=through), engine=self.engine), error, watch.verdict_count
        )

    def _judgement(self, scenario: Callable[..., None], cluster: Cluster) -> Judgement:
        """Create the judgement as `pytestplugin.scenario_run` does."""
        about = scenario_info_of_function(scenario)
        judgement = (
            Judgement(self.engine, declared_claims=about.claims, claims_to_check=about.claims)
            if about
            else Judgement(self.engine)
        )
        return lab_guard.with_health_checks(cluster, judgement)

    def _arguments(self, scenario: Callable[..., None], cluster: Cluster, scratch: Path) -> dict[str, Any]:
        """Return the scenario's arguments: its parameters, and the fixtures that it requests."""
        fixtures: dict[str, Callable[[], Any]] = {
            "cluster": lambda: cluster,
            "procedure": DocumentProcedure,
            "tmp_path": lambda: scratch,
            "stack": lambda: _stack(scratch),
            "drill_settings": lambda: SimpleNamespace(engine=self.engine),
        }
        parameters = inspect.signature(scenario).parameters
        return {**self.parameters, **{name: make() for name, make in fixtures.items() if name in parameters}}


@cache
def load_scenario_module(file: str) -> ModuleType:
    """Import a scenario file, given its path below `scenarios/` without the suffix."""
    spec = importlib.util.spec_from_file_location(file.replace("/", "_"), ROOT / "scenarios" / f"{file}.py")
    assert spec is not None
    assert spec.loader is not None
    module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def _record(
    scenario: Callable[..., None], error: Exception | None, verdicts: Sequence[Verdict], *, through: bool
) -> ScenarioRecord:
    about = scenario_info_of_function(scenario)
    status: Any = trace.step_status_for_error(error).value if error else "passed"
    return ScenarioRecord(
        name="fakes",
        title="fakes",
        trial=None,
        status=status,
        reason=trace.first_error_line(error) if error else "",
        seconds=0.0,
        waited=0.0,
        verdicts=tuple(verdicts),
        trial_outcome=None,
        claims=about.claims if about else (),
        through=through,
    )


@contextmanager
def _clocked(modules: Sequence[ModuleType], world: Simulation) -> Iterator[None]:
    clock = SimpleNamespace(time=lambda: time_at(world.now).timestamp())
    with ExitStack() as patches:
        for module in modules:
            patches.enter_context(patch.object(module, "time", clock))
        yield


@contextmanager
def _subscribed(subscriber: Callable[[Event], None]) -> Iterator[None]:
    leave = trace.TRACE.subscribe(subscriber)
    try:
        yield
    finally:
        leave()


def _stack(scratch: Path) -> Stack:
    write_index(scratch)
    return Stack("test", write_compose_file(scratch))
