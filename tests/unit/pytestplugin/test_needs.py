"""A scenario's shape (the kind of lab it needs) overrides the run's settings. Unmet needs skip the scenario."""

from dataclasses import dataclass, field, replace
from typing import cast

import pytest

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.lab.machines.capabilities import ENGINE_CHANGE
from swarmdrill._internal.members import upgrade
from swarmdrill._internal.pytestplugin import hooks, items
from swarmdrill._internal.pytestplugin.markers import MARKER, ScenarioInfo, Shape

OPTIONS = {"provider": "docker", "engine": "26.1.5", "managers": "3", "workers": "0", "reuse": "no"}
SETTINGS = Settings.read(OPTIONS, lambda key: None)


@dataclass
class FakeItem:
    """A fake pytest item that records the reasons of its skip markers."""

    needs: tuple[str, ...] = ()
    shape: Shape = field(default_factory=Shape)
    skip_reasons: list[str] = field(default_factory=list)

    def get_closest_marker(self, name: str) -> pytest.Mark | None:
        info = ScenarioInfo(
            id="x",
            title="X",
            claims=(),
            needs=self.needs,
            shape=self.shape,
            severity="normal",
            restarts=0,
            location="test_x.py:1",
        )
        return getattr(pytest.mark, MARKER).with_args(info).mark if name == MARKER else None

    def add_marker(self, marker: pytest.MarkDecorator) -> None:
        self.skip_reasons.append(marker.kwargs["reason"])


def skip_reasons_for(scenario: FakeItem, settings: Settings) -> list[str]:
    """Apply the skip hook to the scenario, and return the reasons for skipping it."""
    hooks._skip_if_lab_unsuitable(cast(pytest.Item, scenario), settings)
    return scenario.skip_reasons


class TestShape:
    def test_default_shape_is_the_runs_settings(self) -> None:
        assert items.settings_for(cast(pytest.Item, FakeItem()), SETTINGS) == SETTINGS

    def test_engine_can_be_derived_from_the_runs_engine(self) -> None:
        def engine_before_downgrade(run_engine: str) -> str:
            return upgrade.downgrade_from_newest(run_engine).before

        scenario = FakeItem(shape=Shape(managers=5, engine=engine_before_downgrade))
        actual = items.settings_for(cast(pytest.Item, scenario), SETTINGS)
        assert actual == replace(SETTINGS, managers=5, engine=engine_before_downgrade(SETTINGS.engine))
        assert items.describe_shape(cast(pytest.Item, scenario), SETTINGS) == f"engine={actual.engine} managers=5"

    def test_scenario_that_switches_engines_is_labelled_with_both(self) -> None:
        """`upgrade_to_newest` returns the versions `before` and `after` an upgrade that suits the run's engine."""
        default = FakeItem()
        pinned = FakeItem(shape=Shape(engine="20.10.5"))
        upgrading = FakeItem(
            shape=Shape(
                engine=lambda run_engine: upgrade.upgrade_to_newest(run_engine).before,
                engine_after=lambda run_engine: upgrade.upgrade_to_newest(run_engine).after,
            )
        )
        actual = [items.engine_label_of(cast(pytest.Item, each), SETTINGS) for each in (default, pinned, upgrading)]
        assert actual == ["26.1.5", "20.10.5", "26.1.5 to 28.5.2"]
        # It is the same experiment, whichever of the two versions the run uses.
        run_on_newest = replace(SETTINGS, engine="28.5.2")
        assert items.engine_label_of(cast(pytest.Item, upgrading), run_on_newest) == "26.1.5 to 28.5.2"
        assert items.settings_for(cast(pytest.Item, upgrading), SETTINGS) == SETTINGS

    def test_unknown_engine_is_rejected(self) -> None:
        scenario = FakeItem(shape=Shape(engine=lambda run_engine: upgrade.upgrade_to_newest(run_engine).before))
        with pytest.raises(UsageProblem, match=r"'0\.1' is not in the catalogue"):
            items.settings_for(cast(pytest.Item, scenario), replace(SETTINGS, engine="0.1"))


class TestSkipped:
    def test_containers_support_an_engine_change(self) -> None:
        assert skip_reasons_for(FakeItem(needs=(ENGINE_CHANGE,)), SETTINGS) == []

    def test_virtual_machines_skip_an_engine_change_and_suggest_docker(self) -> None:
        (reason,) = skip_reasons_for(FakeItem(needs=(ENGINE_CHANGE,)), replace(SETTINGS, provider="libvirt"))
        assert reason.startswith("provider libvirt has no change of engine: ")
        assert reason.endswith("; run it with --provider=docker")

    def test_reused_lab_skips_an_engine_change(self) -> None:
        (reason,) = skip_reasons_for(FakeItem(needs=(ENGINE_CHANGE,)), replace(SETTINGS, reuse=True))
        assert reason == "changes the Docker version, so it cannot run in a reused lab"

    def test_reused_lab_skips_a_scenario_that_needs_another_engine(self) -> None:
        (reason,) = skip_reasons_for(FakeItem(shape=Shape(engine="20.10.5")), replace(SETTINGS, reuse=True))
        assert reason == "needs 3 managers and 0 workers with engine 20.10.5, which the reused lab lacks"
        assert skip_reasons_for(FakeItem(), replace(SETTINGS, reuse=True)) == []
