"""Paths of this checkout, and the provider that lab tests use."""

import os
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LABS = ROOT / ".swarmdrill" / "labs"
BIN = Path(sys.executable).parent
DRILLS = ROOT / "tests" / "drills"
# Select another provider with `make lab PROVIDER=libvirt ARGS="-n 0 -k kills"`.
PROVIDER = os.environ.get("SWARMDRILL_PROVIDER") or "docker"
# The engine that the test of `swarmdrill upgrade` upgrades to.
NEWER_ENGINE = "28.5.2"
SECONDS = {"docker": 300, "libvirt": 900}[PROVIDER]
