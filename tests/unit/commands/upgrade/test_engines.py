"""A failure to change a node's Docker version is attributed either to the lab or to the upgrade."""

from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest

from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade import engines
from swarmdrill._internal.commands.upgrade.engines import DockerInstaller

NO_CONTEXT: Any = None


@pytest.mark.parametrize(
    ("stderr", "error_type"),
    [
        ("E: Could not get lock /var/lib/dpkg/lock-frontend", LabBroken),
        ("E: You don't have enough free space in /var/cache/apt/archives/", LabBroken),
        ("E: Sub-process /usr/bin/dpkg returned an error code (1)", ConditionNotMet),
    ],
)
def test_failed_installation_is_attributed_by_its_error(stderr: str, error_type: type[Exception]) -> None:
    failed = SimpleNamespace(exit_status=100, stdout="", stderr=stderr)
    shell = SimpleNamespace(quietly=lambda _: "docker.io=28.5.2")
    machine: Any = SimpleNamespace(name="manager1", shell=shell, run=lambda *_, **__: failed)
    installer = DockerInstaller(NO_CONTEXT, {"manager1": "26.1.5"})
    with pytest.raises(error_type, match=stderr[:20]) as raised:
        installer.install(machine, "28.5.2")
    assert raised.type is error_type
    # After a failed installation, the node's version is recorded as unknown.
    assert installer.engine_by_node == {"manager1": ""}


def test_node_that_cannot_be_replaced_in_a_rollback_is_a_lab_failure(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(*_: object) -> None:
        raise UsageProblem(message("it does not install"))

    monkeypatch.setattr(DockerInstaller, "build_replacement_image", refuse)
    with pytest.raises(LabBroken, match="it does not install"):
        DockerInstaller(Mock(), {}).replace_nodes([], "26.1.5")


# `watch_results`: the seconds without a leader during the installation and during the restart. None: no election.
@pytest.mark.parametrize(
    ("watch_results", "leaderless"),
    [
        pytest.param((14.0, None), 14.0, id="during-the-installation"),
        pytest.param((None, 11.0), 11.0, id="during-the-restart"),
        pytest.param((None, None), None, id="no-election"),
    ],
)
def test_election_counts_even_if_the_packages_restarted_the_engine(
    watch_results: tuple[float | None, ...], leaderless: float | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    # `change_engine` starts one leader watch before it installs the packages. It starts a second one for the restart
    # only if the first saw no election. Each fake watch reports the next value of `watch_results`.
    watches = (SimpleNamespace(leaderless_seconds=lambda seconds=seconds: seconds) for seconds in watch_results)
    monkeypatch.setattr(engines, "LeaderWatch", SimpleNamespace(start=lambda _: next(watches)))
    monkeypatch.setattr(DockerInstaller, "cluster", SimpleNamespace(managers=[], on_each=lambda *_: None))
    for name in ("stage_packages", "restart", "wait_ready"):
        monkeypatch.setattr(DockerInstaller, name, lambda *_: "")
    assert DockerInstaller(NO_CONTEXT, {}).change_engine([], "28.5.2").leaderless_seconds == leaderless
