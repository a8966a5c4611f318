"""Generate the published JSON schemas of stored files from their pydantic models."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from pydantic import TypeAdapter

DRAFT = "https://json-schema.org/draft/2020-12/schema"


def build_schema(adapter: TypeAdapter[Any], version: int, **annotations: str) -> dict[str, Any]:
    """Return `adapter`'s JSON schema, with a required field `schema` set to `version` and top-level `annotations`."""
    schema: dict[str, Any] = _remove_titles(adapter.json_schema(mode="validation"))
    return {
        "$schema": DRAFT,
        **annotations,
        "type": schema["type"],
        "required": ["schema", *schema["required"]],
        "properties": {"schema": {"const": version}, **schema["properties"]},
        "$defs": schema["$defs"],
    }


def write_schemas(schemas: Mapping[Path, dict[str, Any]]) -> None:
    for path, schema in schemas.items():
        path.write_text(serialize_schema(schema), encoding="utf-8")
        print(path)


def serialize_schema(schema: dict[str, Any]) -> str:
    return json.dumps(schema, indent=2, ensure_ascii=False) + "\n"


def _remove_titles(node: Any) -> Any:
    """Remove the redundant titles that pydantic derives from names, but keep any field that is named `title`."""
    if isinstance(node, list):
        return [_remove_titles(item) for item in node]
    if isinstance(node, dict):
        return {key: _remove_titles(value) for key, value in node.items() if key != "title" or isinstance(value, dict)}
    return node
