"""A fake provider and leftover labs, for the tests of lab removal and `swarmdrill clean`."""

import json
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.messages import NO_MESSAGE, Message
from swarmdrill._internal.base.trace import TRACE
from swarmdrill._internal.cli.host import clean
from swarmdrill._internal.lab.machines import removal
from swarmdrill._internal.lab.machines.build import sandbox
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.machines.provider import Label


@dataclass
class FakeProvider:
    """Lists the resources that a test plants, until they are removed."""

    resources: list[Label] = field(default_factory=list)
    has_node_images: bool = True

    def add_resource(self, lab: str, directory: object, what: str = "volume v", doubt: Message = NO_MESSAGE) -> None:
        self.resources.append(Label(lab, str(directory), what, doubt))

    def labels(self) -> list[Label]:
        return list(self.resources)

    def remove_lab(self, lab: str, directory: str | None) -> None:
        self.resources = [
            thing for thing in self.resources if thing.lab != lab or directory not in (None, thing.directory)
        ]

    def remove_built(self) -> list[Message]:
        self.has_node_images = False
        return []


def install_fake_provider(state: Path, monkeypatch: pytest.MonkeyPatch) -> FakeProvider:
    """Install a fake as the only provider, with this state directory and no daemons started by setup."""
    provider = FakeProvider()
    for module in (removal, clean):
        monkeypatch.setattr(module, "running_providers", lambda _: [provider])
    monkeypatch.setenv(locations.STATE_VARIABLE, str(state))
    monkeypatch.setattr(sandbox, "remove_interrupted_builds", lambda: None)
    monkeypatch.setattr(TRACE, "_subscribers", [])
    monkeypatch.setattr(clean.host_engine, "started_by_us", lambda: False)
    monkeypatch.setattr(clean.libvirt, "started_by_us", lambda: False)
    return provider


def make_leftover_lab(provider: FakeProvider, labs: Path, name: str, *, kept: bool = False) -> Lab:
    """Create an unused lab, as a finished run leaves it."""
    lab = Lab(labs / name)
    with lab.lock():
        lab.directory.mkdir()
        lab.plan_file.write_text(json.dumps({"id": lab.id}), encoding="utf-8")
        if kept:
            lab.keep()
    provider.add_resource(lab.id, lab.directory, f"network swarmdrill-{lab.id}")
    return lab
