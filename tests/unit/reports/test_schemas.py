"""The published schemas match the models."""

import json
from pathlib import Path
from typing import Any

import pytest
from jsonschema import Draft202012Validator

import schemas
from schemas import serialize_schema

ALL_SCHEMAS = schemas.all_schemas()


@pytest.mark.parametrize(("path", "schema"), ALL_SCHEMAS.items(), ids=lambda each: getattr(each, "name", ""))
def test_published_schema_is_up_to_date(path: Path, schema: dict[str, Any]) -> None:
    """A difference means that the file was edited by hand, or a model was changed without `make schemas`."""
    Draft202012Validator.check_schema(schema)
    assert path.read_text(encoding="utf-8") == serialize_schema(schema)


def test_write_saves_each_schema_and_prints_its_path(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    path, schema = next(iter(ALL_SCHEMAS.items()))
    monkeypatch.setattr(schemas, "all_schemas", lambda: {tmp_path / path.name: schema})
    schemas.main()
    assert json.loads((tmp_path / path.name).read_text(encoding="utf-8")) == schema
    assert capsys.readouterr().out == f"{tmp_path / path.name}\n"
