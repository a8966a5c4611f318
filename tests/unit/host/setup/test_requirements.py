"""The programs that setup requires depend on the machine provider and on whether the user is root."""

import os

import pytest

from swarmdrill._internal.host import acceleration
from swarmdrill._internal.host.setup import requirements


@pytest.mark.parametrize("provider", ["libvirt", "virtualbox"])
@pytest.mark.parametrize(("uid", "is_required"), [(0, False), (1000, True)], ids=["root", "ordinary user"])
def test_fakeroot_is_required_only_without_root(
    monkeypatch: pytest.MonkeyPatch, provider: str, uid: int, is_required: bool
) -> None:
    """A box build without root calls fakeroot (lab/machines/build/box.py)."""
    monkeypatch.setattr(os, "geteuid", lambda: uid)
    monkeypatch.setattr(
        acceleration,
        "detect_acceleration",
        lambda: acceleration.emulated_acceleration("not probed in this test"),
    )
    packages = [package for each in requirements.list_requirements(provider) for package in each.packages]
    assert ("fakeroot" in packages) is is_required
