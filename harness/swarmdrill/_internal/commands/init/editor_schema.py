"""Provide the JSON Schema of `drill.yaml`, which editors use for completion."""

from importlib.resources import files

SCHEMA_FILE = "drill.schema.json"


def read_schema() -> str:
    return (files("swarmdrill._internal.commands.certify") / SCHEMA_FILE).read_text(encoding="utf-8")
