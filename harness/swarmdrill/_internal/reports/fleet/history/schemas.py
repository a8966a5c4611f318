"""Regenerate the schema of `history.json`, as part of `make schemas`."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from swarmdrill._internal.reports.fleet.history import json_report
from swarmdrill._internal.reports.results.json_schema import build_schema, write_schemas


def schemas() -> Mapping[Path, dict[str, Any]]:
    return {
        json_report.SCHEMA_FILE: build_schema(
            json_report.HISTORY_ADAPTER,
            json_report.SCHEMA,
            title="What each stored run of swarmdrill found",
            description="Written by `swarmdrill history` as history.json. Members may be added; readers ignore those "
            "they do not know.",
        )
    }


if __name__ == "__main__":
    write_schemas(schemas())
