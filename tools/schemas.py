"""Regenerate the published JSON schemas from their pydantic models: `make schemas`."""

import json
from pathlib import Path
from typing import Any

from pydantic import TypeAdapter

from swarmdrill._internal.backup.inspector import json_format
from swarmdrill._internal.base.locations import INTERNAL_DIRECTORY
from swarmdrill._internal.commands.certify.certificate.document import Certificate
from swarmdrill._internal.commands.upgrade.outcome import UpgradeOutcome
from swarmdrill._internal.reports.claims import json as claims_json
from swarmdrill._internal.reports.history import json_report
from swarmdrill._internal.reports.results import records
from swarmdrill._internal.request.drill_file import Drill

Schema = dict[str, Any]
DIALECT = "https://json-schema.org/draft/2020-12/schema"


def all_schemas() -> dict[Path, Schema]:
    """Return each published schema by its path."""
    certify = INTERNAL_DIRECTORY / "commands" / "certify"
    return {
        certify / "drill.schema.json": _model_schema(Drill),
        certify / "certificate.schema.json": _model_schema(Certificate),
        certify / "upgrade.schema.json": _model_schema(UpgradeOutcome),
        records.SCHEMA_FILE: _versioned_schema(
            records.RUN_ADAPTER,
            records.SCHEMA,
            title="swarmdrill: the stored result of one session",
            description="One file per session, <reports-dir>/results/<id>.json. Secrets are redacted. "
            "Fields may be added; readers ignore those they do not know.",
        ),
        claims_json.SCHEMA_FILE: _versioned_schema(
            claims_json.CLAIMS_ADAPTER,
            claims_json.SCHEMA,
            **{"$id": "urn:swarmdrill:claims:1"},
            title="The claims that swarmdrill checks, and what its stored runs say of them",
            description="Written by `swarmdrill claims` as claims.json. Members may be added; "
            "readers ignore those they do not know.",
        ),
        json_report.SCHEMA_FILE: _versioned_schema(
            json_report.HISTORY_ADAPTER,
            json_report.SCHEMA,
            title="What each stored run of swarmdrill found",
            description="Written by `swarmdrill history` as history.json. Members may be added; readers ignore those "
            "they do not know.",
        ),
        json_format.SCHEMA_FILE: _inspector_schema(
            json_format.INSPECTION_ADAPTER, "Inspection of Docker Swarm manager backups", "inspect"
        ),
        json_format.HISTORY_SCHEMA_FILE: _inspector_schema(
            json_format.HISTORIES_ADAPTER, "Changes recorded in the managers' logs", "inspect --history"
        ),
        json_format.DIFFERENCE_SCHEMA_FILE: _inspector_schema(
            json_format.DIFFERENCE_ADAPTER, "Differences between two backups", "diff"
        ),
    }


def serialize_schema(schema: Schema) -> str:
    return json.dumps(schema, indent=2, ensure_ascii=False) + "\n"


def _model_schema(model: Any) -> Schema:
    return {"$schema": DIALECT, **TypeAdapter(model).json_schema()}


def _inspector_schema(adapter: TypeAdapter[Any], title: str, command: str) -> Schema:
    description = (
        f"Printed by `swarmdrill {command} --json`, without anything secret. "
        "Members may be added; readers ignore unknown ones."
    )
    return _versioned_schema(adapter, json_format.SCHEMA_VERSION, title=title, description=description)


def _versioned_schema(adapter: TypeAdapter[Any], version: int, **annotations: str) -> Schema:
    """Return `adapter`'s JSON schema, with a required field `schema` set to `version` and top-level `annotations`."""
    schema: Schema = _remove_titles(adapter.json_schema(mode="validation"))
    return {
        "$schema": DIALECT,
        **annotations,
        "type": schema["type"],
        "required": ["schema", *schema["required"]],
        "properties": {"schema": {"const": version}, **schema["properties"]},
        "$defs": schema["$defs"],
    }


def _remove_titles(node: Any) -> Any:
    """Remove the redundant titles that pydantic derives from names, but keep any field that is named `title`."""
    if isinstance(node, list):
        return [_remove_titles(item) for item in node]
    if isinstance(node, dict):
        return {key: _remove_titles(value) for key, value in node.items() if key != "title" or isinstance(value, dict)}
    return node


def main() -> None:
    for path, schema in all_schemas().items():
        path.write_text(serialize_schema(schema), encoding="utf-8")
        print(path)


if __name__ == "__main__":
    main()
