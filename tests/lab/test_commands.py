"""The slow checks that are commands of their own. Their output is in reports/nightly."""

import shlex
import shutil
from xml.etree import ElementTree

import pytest

from nightly.processes import run_logged
from product.checkout import ROOT

pytestmark = pytest.mark.nightly
VM_SCENARIOS = (
    "snapshots-of-every-manager",
    "snapshot-of-one-manager",
    "rolled-back-leader",
    "snapshots-at-different-times",
    "service-network",
    "restore-after-the-certificates-expired",
    "power-loss-after-the-backup",
    "power-loss-during-the-restore",
    "disk-full-during-the-backup",
)
VM_OPTIONS = " ".join(f"--scenario={each}" for each in VM_SCENARIOS)
# The command, the name of its JUnit file, and the minutes after which it counts as hung.
COMMANDS = {
    "scenarios": ("make scenarios ENGINE=26.1.5", "scenarios", 90),
    "example-scenarios": (".venv/bin/swarmdrill scenarios examples/scenarios", "scenarios", 10),
    "unit": ("make unit ARGS='-m nightly'", "unit", 15),
    "browser": ("make browser", "browser", 10),
    "fresh-proof": ("make fresh-proof", "fresh-proof", 30),
    "fresh-programs": ("make fresh ARGS=--programs", "fresh", 45),
    "fresh-debian-13": ("make fresh ARGS=--release=trixie", "fresh", 20),
    "fresh-no-terminal": ("make fresh ARGS='--no-terminal --release=trixie'", "fresh", 15),
    "fresh-wheel": ("make fresh ARGS=--wheel", "fresh", 20),
    "fresh-hosts": ("make fresh ARGS=--hosts", "fresh", 60),
    "stock-host": ("make stock-host", "stock-host", 180),
    "vm-answers": ("make lab PROVIDER=libvirt ARGS='-k test_container_node_output_matches'", "lab", 30),
    "vm-core": ("make scenarios-vm ENGINE=26.1.5", "machines", 90),
    "vm-scenarios": (f"make scenarios PROVIDER=libvirt ENGINE=26.1.5 N=0 ARGS='{VM_OPTIONS}'", "scenarios", 150),
}


@pytest.mark.parametrize("name", COMMANDS)
def test_command_passes(name):
    command, suite, minutes = COMMANDS[name]
    log, report = ROOT / f"reports/nightly/{name}.log", ROOT / f"reports/junit/{suite}.xml"
    report.unlink(missing_ok=True)

    status = run_logged(shlex.split(command), log, 60 * minutes)

    print(*log.read_text(errors="replace").splitlines()[-60:], sep="\n")
    if report.exists():
        shutil.copy(report, log.with_suffix(".xml"))
    assert status is not None, f"not done after {minutes} minutes"
    assert status == 0
    cases = ElementTree.parse(report).findall(".//testcase[@name]")
    assert [case.get("name") for case in cases if {"failure", "error"} & {each.tag for each in case}] == []
    assert any(case.find("skipped") is None for case in cases), "no test ran"
