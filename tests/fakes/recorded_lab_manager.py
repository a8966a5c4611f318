"""Sets up a `LabManager` whose boots, resets and teardowns are only recorded."""

from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.lab.machines import network_policy, removal
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.swarm import boot as swarm_boot
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.observe import diagnostics
from swarmdrill._internal.pytestplugin import lab_manager, lease as lease_module
from swarmdrill._internal.pytestplugin.lab_manager import LabManager


@dataclass
class LabCallLog:
    """Records the actions in order. `errors` has the exception that an action raises, by its verb."""

    calls: list[str] = field(default_factory=list)
    errors: dict[str, BaseException] = field(default_factory=dict)
    labs: list[Lab] = field(default_factory=list)

    def act(self, verb: str, who: str) -> None:
        self.calls.append(f"{verb} {who}")
        if verb in self.errors:
            raise self.errors[verb]


class FakeCluster:
    machines = ("manager1",)

    def __init__(self, stage: LabCallLog, name: str) -> None:
        self._stage = stage
        self.name = name

    def on_each(self, action: Callable[[object], None], machines: tuple[str, ...]) -> None:
        assert machines == self.machines
        self._stage.act("check", self.name)

    def close(self) -> None:
        self._stage.act("close", self.name)


def install_recording_stubs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> LabCallLog:
    """Replace the lab operations that a `LabManager` calls with recording stubs."""
    log = LabCallLog()
    counter = iter(range(1, 99))

    def cluster() -> FakeCluster:
        return FakeCluster(log, f"cluster{next(counter)}")

    def boot(lab: Lab, settings: Settings, clock: object, during_boot: object, needs_isolation: bool) -> FakeCluster:
        assert lab.in_use(), "a lab that boots must be locked, or it is reaped by others"
        log.labs.append(lab)
        lab.directory.mkdir()
        log.act("boot", lab.directory.name)
        return cluster()

    def of(lab: Lab, clock: object) -> FakeCluster:
        assert lab.in_use()
        log.labs.append(lab)
        log.act("use", lab.directory.name)
        return cluster()

    monkeypatch.setattr(network_policy, "has_firewall", lambda lab: True)
    monkeypatch.setattr(swarm_boot, "boot", boot)
    monkeypatch.setattr(removal, "destroy_and_remove", lambda lab, clock: log.act("take down", lab.directory.name))
    monkeypatch.setattr(lease_module, "reset", lambda cluster: log.act("reset", cluster.name))
    monkeypatch.setattr(diagnostics, "collect_diagnostics", lambda cluster, since: log.act("question", cluster.name))
    monkeypatch.setattr(diagnostics, "record_boot_log", lambda lab: log.act("show boot of", lab.directory.name))
    monkeypatch.setattr(Cluster, "of", staticmethod(of))
    monkeypatch.setenv(locations.STATE_VARIABLE, str(tmp_path))
    monkeypatch.setattr("os.getpid", lambda: 42)
    monkeypatch.setattr(lab_manager, "token_hex", lambda _: "c0ffee")
    return log


def lab_settings(*, keep: str = "never", reuse: bool = False) -> Settings:
    """Return settings for three managers, with the given `keep` and `reuse`."""
    return Settings(
        provider="docker",
        docker_host="auto",
        engine="26.1.5",
        managers=3,
        workers=0,
        even_managers=False,
        record_states=False,
        subnet="auto",
        registry=False,
        keep=keep,
        reuse=reuse,
        repeat=1,
        examples=3,
        timeout_scale=1,
        reports_dir=Path("reports"),
        state_dir=Path(".swarmdrill"),
        procedure="document",
        claims=None,
        client=None,
    )


def create_lab_manager(worker: str = "", *, keep: str = "never", reuse: bool = False) -> LabManager:
    return LabManager(lab_settings(keep=keep, reuse=reuse), worker)
