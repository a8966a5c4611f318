"""Regenerate the JSON schemas of `swarmdrill inspect` and `swarmdrill diff`, as part of `make schemas`."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from pydantic import TypeAdapter

from swarmdrill._internal.backup.inspector import json_format
from swarmdrill._internal.reports.results.json_schema import build_schema, write_schemas

_DESCRIPTION = "Printed by `swarmdrill {}`, without anything secret. Members may be added; readers ignore unknown ones."


def schemas() -> Mapping[Path, dict[str, Any]]:
    inspection = _schema(json_format.INSPECTION_ADAPTER, "Inspection of Docker Swarm manager backups", "inspect")
    history = _schema(json_format.HISTORIES_ADAPTER, "Changes recorded in the managers' logs", "inspect --history")
    difference = _schema(json_format.DIFFERENCE_ADAPTER, "Differences between two backups", "diff")
    return {
        json_format.SCHEMA_FILE: inspection,
        json_format.HISTORY_SCHEMA_FILE: history,
        json_format.DIFFERENCE_SCHEMA_FILE: difference,
    }


def _schema(adapter: TypeAdapter[Any], title: str, command: str) -> dict[str, Any]:
    description = _DESCRIPTION.format(f"{command} --json")
    return build_schema(adapter, json_format.SCHEMA_VERSION, title=title, description=description)


if __name__ == "__main__":
    write_schemas(schemas())
