"""The input that `swarmdrill upgrade` passes to its scenario."""

from collections.abc import Mapping
from dataclasses import dataclass

from swarmdrill.drill.request.compose_file import ComposeFile
from swarmdrill.drill.request.drill_file import ReadDrill
from swarmdrill.upgrade.run import UpgradeRun

# The pytest plugin name.
PLUGIN_NAME = "swarmdrill-upgrade"


@dataclass
class UpgradeJob:
    """The drill file and stacks to upgrade. `done` collects the results."""

    drill: ReadDrill
    stacks: Mapping[str, ComposeFile]
    done: UpgradeRun
    as_host: bool = False
