"""What is stored as JSON or TOML, as models: strict, frozen, and what is wrong with a file said in one line."""

import json
import tomllib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Annotated, Any, TypeVar

from pydantic import AfterValidator, BeforeValidator, ConfigDict, TypeAdapter, ValidationError

from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.base.redaction import redact

T = TypeVar("T")

# A file that others may write a newer version of: fields that are not known are left out.
OPEN = ConfigDict(strict=True, extra="ignore", defer_build=True)
# A file that this project alone writes, or that a person does: a field that is not known is a mistake.
CLOSED = ConfigDict(strict=True, extra="forbid", defer_build=True)


def encodable(text: str) -> str:
    """`text` as UTF-8 can hold it: half of a surrogate pair becomes an escape, `\\udce9`.

    A byte that was no UTF-8 comes from os.fsdecode as such a half, and no JSON reader has to take it.
    """
    return text.encode("utf-8", "backslashreplace").decode()


def _if_text(value: object) -> object:
    return encodable(value) if isinstance(value, str) else value


# What a program or a person wrote: any text, of which nothing is lost.
Text = Annotated[str, BeforeValidator(_if_text)]
# The same text for display: tokens and keys are redacted.
ShownText = Annotated[Text, AfterValidator(redact)]


def read_toml(path: Path, form: TypeAdapter[T]) -> T:
    """What stands in a TOML file of that form. Raises UsageProblem, in one line, where it is none."""
    try:
        # As JSON, since strict models take no plain mapping for one of their own.
        return form.validate_json(json.dumps(tomllib.loads(path.read_text(encoding="utf-8"))))
    except ValidationError as wrong:
        raise UsageProblem(said("{path}: {problem}", path=path, problem=problem(wrong))) from None
    except (tomllib.TOMLDecodeError, UnicodeDecodeError) as wrong:
        raise UsageProblem(said("{path}: {problem}", path=path, problem=wrong)) from None


def problem(error: ValidationError) -> str:
    """What is wrong first, with its field, in one line: `run.managers: Input should be a valid integer, not 'x'`."""
    first, *others = error.errors(include_url=False)
    where = ".".join(str(part) for part in first["loc"])
    match first["type"]:
        case "missing" | "json_invalid":
            what = first["msg"]
        case "extra_forbidden" | "unexpected_keyword_argument":
            what = "there is no such field"
        case "value_error":
            what = str(first["ctx"]["error"])
        case _:
            what = f"{first['msg']}, not {_short(first['input'])}"
    more = f"; and {len(others)} more" if others else ""
    return " ".join(f"{where}: {what}{more}".removeprefix(": ").split())


def _short(value: object) -> str:
    text = repr(value)
    return text if len(text) <= 60 else f"{text[:59]}…"


def writable(value: Any) -> Any:
    """`value`, made of what JSON can hold, with every text encodable and without secrets, wherever it stands."""
    if isinstance(value, str):
        return redact(encodable(value))
    if isinstance(value, Mapping):
        return {redact(encodable(key)): writable(item) for key, item in value.items()}
    if isinstance(value, Sequence):
        return [writable(item) for item in value]
    return value
