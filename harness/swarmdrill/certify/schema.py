"""The JSON Schemas of `drill.yaml`, which editors complete it by, of `certificate.json` and `upgrade.json`."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from pydantic import TypeAdapter

from swarmdrill.certify.certificate.document import Certificate
from swarmdrill.drill.request.drill_file import Drill
from swarmdrill.results.schema import write
from swarmdrill.upgrade.outcome import UpgradeOutcome

DIALECT = "https://json-schema.org/draft/2020-12/schema"


def text(model: Any = Drill) -> str:
    """The schema of a model, as a file has it."""
    return json.dumps({"$schema": DIALECT, **TypeAdapter(model).json_schema()}, indent=2, ensure_ascii=False) + "\n"


def schemas() -> Mapping[Path, dict[str, Any]]:
    """Each published schema, by the file that has it; `make schemas` writes them anew."""
    models = {"drill.schema.json": Drill, "certificate.schema.json": Certificate, "upgrade.schema.json": UpgradeOutcome}
    return {Path(__file__).with_name(name): json.loads(text(model)) for name, model in models.items()}


if __name__ == "__main__":
    write(schemas())
