"""Watch for signs that damaged data is still on its way, so that a slow but good recovery passes."""

import math
from dataclasses import dataclass, field

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.judge.data_model import DataState
from swarmdrill._internal.judge.data_progress import Damage, measure_damage
from swarmdrill._internal.judge.services import SETTLE_SECONDS
from swarmdrill._internal.observe.processes import RoleProcess


@dataclass
class LateDataWatch:
    """`last_sign_at` is the monotonic time at which data last arrived, or a process ran that might bring some."""

    last_sign_at: float = -math.inf
    _least_damage: Damage = field(default_factory=dict)
    _has_announced_work: bool = False

    def add_unfinished_work(self, processes: list[RoleProcess], now: float) -> None:
        if not processes:
            return
        self.last_sign_at = now
        # The application's own short commands, which the baseline may have missed, are no news.
        lasting = [each for each in processes if each.seconds >= SETTLE_SECONDS]
        if lasting and not self._has_announced_work:
            self._has_announced_work = True
            names = (message("{name} on {machine}", name=each.name, machine=each.machine) for each in lasting)
            text = message("still running: {names:,}", names=list(dict.fromkeys(names)))
            trace.notify(message("the data may still arrive"), text)

    def add_reading(self, data: DataState, now: float) -> None:
        for part, damage in measure_damage(data).items():
            if damage < self._least_damage.setdefault(part, damage):
                self._least_damage[part] = damage
                self.last_sign_at = now
