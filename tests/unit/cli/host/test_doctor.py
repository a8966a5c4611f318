"""The tables that `swarmdrill doctor` prints."""

import re
from pathlib import Path

import pytest

from fakes.distribution import install
from swarmdrill._internal.base import plugins
from swarmdrill._internal.base.settings import suggest_command
from swarmdrill._internal.cli.host import doctor as cli_doctor
from swarmdrill._internal.host.setup import doctor
from swarmdrill._internal.host.setup.requirements import Requirement
from swarmdrill._internal.host.tools import ToolStatus
from swarmdrill._internal.lab.machines import capabilities
from swarmdrill._internal.procedures import loading


def requirement(name: str, purpose: str, *, optional: bool = False) -> Requirement:
    """Return a requirement whose own check does not matter: the tests supply the statuses."""
    return Requirement(name, purpose, lambda: ToolStatus("1.0"), optional=optional)


REQUIREMENTS = (
    requirement("Python", "is there"),
    requirement("Vagrant", "is there"),
    requirement("Node.js", "reports", optional=True),
)
STATUSES = {
    "Python": ToolStatus("3.11.7"),
    "Vagrant": ToolStatus(problem="vagrant is missing"),
    "Node.js": ToolStatus(problem="node is missing"),
}


def test_requirements_table_marks_missing_tools_and_says_how_to_install_them() -> None:
    lines = doctor.requirements_table(REQUIREMENTS, STATUSES, suggest_command("setup", "libvirt")).splitlines()
    assert lines[1:] == [
        "✓  Python   3.11.7              is there",
        "✗  Vagrant  vagrant is missing  is there",
        "-  Node.js  node is missing     reports",
        "run `make setup PROVIDER=libvirt` to install what is missing",
    ]


def test_only_optional_requirements_may_be_missing() -> None:
    assert not doctor.all_requirements_met(REQUIREMENTS, STATUSES)
    assert doctor.all_requirements_met(REQUIREMENTS, {**STATUSES, "Vagrant": ToolStatus("2.3.4")})


def test_providers_table_shows_missing_capabilities_with_their_reasons() -> None:
    # Each capability maps to whether it is supported, and why.
    libvirt = capabilities.ProviderReport(
        "libvirt", usable=False, capabilities={"snapshots": (False, "no VMs")}, reason="vagrant-libvirt is missing"
    )
    docker = capabilities.ProviderReport(
        "docker", usable=True, capabilities={"own clock": (False, "one kernel for all")}
    )
    assert cli_doctor.providers_table((docker, libvirt)).splitlines()[1:] == [
        "✓  docker",
        "   ✗ own clock  one kernel for all",
        "✗  libvirt      vagrant-libvirt is missing",
        "   ✗ snapshots  no VMs",
    ]


def test_plugins_are_listed_with_their_load_errors(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    entry_points = "nightly = theirs:Nightly\ngone = theirs:Gone"
    code = "class Nightly:\n    def backup(self, cluster): ...\n    def restore(self, cluster, backup): ...\n"
    install(tmp_path / "site", monkeypatch, group=plugins.PROCEDURES, entry_points=entry_points, code=code)
    lines = cli_doctor.plugins_table("procedure", loading.list_procedures(), loading.load_procedure).splitlines()
    assert lines[0].strip() == "procedure"
    assert {"✓  document", "✓  nightly"} <= set(lines)
    (gone,) = (line for line in lines if line.startswith("✗"))
    assert re.match(r"✗  gone +swarmdrill\.procedures: gone cannot be loaded from theirs:Gone", gone)
