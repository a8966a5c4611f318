"""What `swarmdrill upgrade` hands to the scenario that does it."""

from collections.abc import Mapping
from dataclasses import dataclass

from swarmdrill.drill.request.compose_file import ComposeFile
from swarmdrill.drill.request.drill_file import ReadDrill
from swarmdrill.upgrade.run import DrilledUpgrade

# The name under which it is registered as a plugin.
ASKED = "swarmdrill-upgrade"


@dataclass
class AskedUpgrade:
    """An upgrade of the swarm that this drill's stacks run on; `done` has what was found so far."""

    drill: ReadDrill
    stacks: Mapping[str, ComposeFile]
    done: DrilledUpgrade
    as_host: bool = False
