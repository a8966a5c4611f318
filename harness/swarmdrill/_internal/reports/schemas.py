"""Regenerate the published schemas of stored runs and of the claims report: `make schemas`."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from swarmdrill._internal.reports.claims import json as claims_json
from swarmdrill._internal.reports.results import records
from swarmdrill._internal.reports.results.json_schema import build_schema, write_schemas


def schemas() -> Mapping[Path, dict[str, Any]]:
    return {
        records.SCHEMA_FILE: build_schema(
            records.RUN_ADAPTER,
            records.SCHEMA,
            title="swarmdrill: the stored result of one session",
            description="One file per session, <reports-dir>/results/<id>.json. Secrets are redacted. "
            "Fields may be added; readers ignore those they do not know.",
        ),
        claims_json.SCHEMA_FILE: build_schema(
            claims_json.CLAIMS_ADAPTER,
            claims_json.SCHEMA,
            **{"$id": "urn:swarmdrill:claims:1"},
            title="The claims that swarmdrill checks, and what its stored runs say of them",
            description="Written by `swarmdrill claims` as claims.json. Members may be added; "
            "readers ignore those they do not know.",
        ),
    }


if __name__ == "__main__":
    write_schemas(schemas())
