"""What stands in for Vagrant, providers and clocks while a scenario is drilled in a pretended world."""

import random
import time as real
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from pretended.clock import PretendedTime
from swarmdrill.machines import registry, vagrant
from swarmdrill.members import upgrade
from swarmdrill.observe.recovery import gossip


@contextmanager
def set_up(time: PretendedTime) -> Iterator[None]:
    """Inside, labs are `world.hypervisor.PretendedLab`s, and clocks agree.

    All clocks of this process go by the pretended time: on a busy computer a drill would else take longer, and say so.
    """
    began = int(real.time() - time.now)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(real, "time", lambda: began + time.now)
        patch.setattr(real, "monotonic", lambda: time.now)
        patch.setattr(registry, "of_lab", lambda lab: lab)
        patch.setattr(upgrade, "prepare_engine", lambda provider, release: provider.prepare(release))
        patch.setattr(vagrant, "exchange", lambda lab, names, clock: lab.exchange(names))
        patch.setattr(gossip, "CHANCE", random.Random(1))
        yield
