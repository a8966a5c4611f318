"""Tests for `claims.json` and its published schema."""

import copy
import json
from typing import Any

import pytest
from jsonschema import Draft202012Validator

from fakes.stored_runs import build, hostile_matrix, make_claim, run_id, sample_matrix, two_procedure_matrix
from swarmdrill._internal.reports.claims.json import SCHEMA_FILE, as_json

SCHEMA = json.loads(SCHEMA_FILE.read_text(encoding="utf-8"))


def schema_errors(document: Any) -> list[str]:
    return [error.json_path for error in Draft202012Validator(SCHEMA).iter_errors(document)]


def test_schema_is_valid() -> None:
    Draft202012Validator.check_schema(SCHEMA)


@pytest.mark.parametrize(
    "matrix",
    [sample_matrix(), hostile_matrix(), build([], []), build([make_claim()], [])],
    ids=["sample", "markup in every text", "no claims", "no runs"],
)
def test_output_matches_the_schema(matrix: Any) -> None:
    assert schema_errors(json.loads(as_json(matrix))) == []


def test_the_schema_describes_every_member() -> None:
    """A member that the schema omits would never be validated, so this uses a copy that forbids unknown members."""
    strict = copy.deepcopy(SCHEMA)
    for part in (strict, *strict["$defs"].values()):
        for node in object_schemas(part):
            if "properties" in node:
                assert set(node["required"]) == set(node["properties"])
                node["additionalProperties"] = False
    document = json.loads(as_json(sample_matrix()))
    assert list(Draft202012Validator(strict).iter_errors(document)) == []


def object_schemas(part: Any) -> list[dict[str, Any]]:
    """Return every object schema in `part`, including `part` itself."""
    if isinstance(part, list):
        return [inner for item in part for inner in object_schemas(item)]
    if not isinstance(part, dict):
        return []
    schemas = [part] if part.get("type") == "object" else []
    return schemas + [inner for value in part.values() for inner in object_schemas(value)]


@pytest.mark.parametrize(
    ("path", "invalid_value"),
    [
        (("schema",), 2),
        (("claims", 0, "finding"), "perhaps"),
        (("claims", 0, "cells", 0, "held_share_95"), [0.5]),
        (("claims", 0, "cells", 0, "counts", "held"), -1),
        (("claims", 0, "cells", 0, "scenarios", 0, "sightings", 0, "outcome"), "broken"),
        (("runs", 0, "started"), None),
    ],
    ids=["other version", "unknown finding", "half an interval", "negative count", "status as outcome", "no start"],
)
def test_schema_rejects_invalid_values(path: tuple[str | int, ...], invalid_value: Any) -> None:
    document = json.loads(as_json(sample_matrix()))
    *parent_keys, key = path
    parent = document
    for parent_key in parent_keys:
        parent = parent[parent_key]
    assert parent[key] != invalid_value
    parent[key] = invalid_value
    assert schema_errors(document) != []


def test_output_has_findings_counts_and_intervals() -> None:
    document = json.loads(as_json(sample_matrix()))
    assert document["summary"]["claim"] == {"held": 2, "refuted": 1, "varied": 1, "not checked": 0, "unexpected": 1}
    # In the sample, the third claim (D3) held once and was refuted once on the first lab setup.
    cell = document["claims"][2]["cells"][0]
    assert cell["finding"] == "varied"
    assert cell["counts"]["held"] == 1
    assert cell["counts"]["refuted"] == 1
    assert cell["held_share_95"] == [0.0945, 0.9055]  # the 95 % Wilson interval of 1 in 2


def test_run_lists_records_of_other_procedures() -> None:
    """The first run has one record of the procedure "document", and the second has two of the procedure "hot"."""
    document = json.loads(as_json(two_procedure_matrix("document")))
    assert schema_errors(document) == []
    assert {run["id"]: run.get("left_out") for run in document["runs"]} == {run_id(1): None, run_id(2): {"hot": 2}}
    hot_report = json.loads(as_json(two_procedure_matrix("hot")))
    assert hot_report["procedure"] == "hot"
    assert hot_report["runs"][0]["left_out"] == {"document": 1}
    assert "left_out" not in hot_report["runs"][1]


def test_output_is_deterministic() -> None:
    assert as_json(sample_matrix(backwards=True)) == as_json(sample_matrix())
