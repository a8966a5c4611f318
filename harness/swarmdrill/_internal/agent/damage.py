"""Carry out the `damage` command."""

from __future__ import annotations

import io
from contextlib import closing

from .containers import find_container
from .contents import Collector
from .engines import open_adapter
from .errors import DatabaseError
from .protocol import DamageReport, DamageRequest, ReadRequest


def damage(request: DamageRequest) -> DamageReport:
    target = request.target
    collector = Collector(ReadRequest(target), io.BytesIO())
    try:
        with closing(open_adapter(find_container(target.container), target)) as adapter:
            return DamageReport(list(adapter.damage(set(request.tables), collector)))
    except (DatabaseError, OSError) as error:
        return DamageReport(problem=str(error))
