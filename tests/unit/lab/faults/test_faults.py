"""Loading faults by name and checking their availability."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from fakes.distribution import install
from swarmdrill._internal.base import plugins
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.lab.faults import loading
from swarmdrill._internal.lab.faults.power import PowerCut


def cluster_with_provider(provider: str) -> Any:
    return SimpleNamespace(
        lab=SimpleNamespace(plan=lambda: SimpleNamespace(provider=provider, docker_host="")),
    )


def test_builtin_faults_load_under_their_own_names() -> None:
    assert len(loading.list_faults()) >= 6
    assert [loading.load_fault(name).name for name in loading.list_faults()] == loading.list_faults()


def test_power_cut_is_available_with_a_hypervisor() -> None:
    # `available` returns the reason why the fault cannot be injected, or None if it can.
    assert PowerCut().available(cluster_with_provider("libvirt")) is None


def test_power_cut_is_unavailable_with_containers() -> None:
    reason = PowerCut().available(cluster_with_provider("docker"))
    assert "cannot simulate a power cut; use --provider=libvirt" in str(reason)


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("flood", "swarmdrill.faults: flood not found; available: disk-full, engines-killed, "),
        ("theirs", "theirs is not a fault: it needs name, available(cluster) and inject(cluster, victims)"),
    ],
    ids=["unknown name", "incomplete plugin"],
)
def test_unknown_or_incomplete_fault_is_refused(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str, expected: str
) -> None:
    # The plugin `theirs` has a name, but none of a fault's methods.
    code = "class Half:\n    name = 'half'\n"
    install(tmp_path / "site", monkeypatch, group=plugins.FAULTS, entry_points="theirs = theirs:Half", code=code)
    with pytest.raises(UsageProblem) as refused:
        loading.load_fault(name)
    assert expected in str(refused.value)
