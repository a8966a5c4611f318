"""What is stored as JSON or TOML, as models: strict, frozen, and what is wrong with a file said in one line."""

import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import fields, is_dataclass
from pathlib import Path
from typing import Annotated, Any, TypeVar

from pydantic import AfterValidator, ConfigDict, TypeAdapter, ValidationError, WrapValidator

from swarmdrill.base.documents.text_file import load_toml
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import Message, from_record, said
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


def _text(value: object, checked: Callable[[object], str]) -> str:
    """A Message stays one while it is in memory, so that it can still be translated; files have its English."""
    text = checked(encodable(value) if isinstance(value, str) else value)
    return value if isinstance(value, Message) and value == text else text


def _redacted(text: str) -> str:
    plain = redact(str(text))
    # A secret that lies across two arguments is found in the whole sentence alone.
    return message if isinstance(text, Message) and (message := text.redacted()) == plain else plain


# What a program or a person wrote: any text, of which nothing is lost.
Text = Annotated[str, WrapValidator(_text)]
# The same text for display: tokens and keys are redacted.
ShownText = Annotated[Text, AfterValidator(_redacted)]


def read_toml(path: Path, form: TypeAdapter[T]) -> T:
    """What stands in a TOML file of that form. Raises UsageProblem, in one line, where it is none."""
    try:
        # As JSON, since strict models take no plain mapping for one of their own.
        return form.validate_json(json.dumps(load_toml(path), default=str))
    except ValidationError as wrong:
        raise UsageProblem(said("{path}: {problem}", path=path, problem=problem(wrong))) from None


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


def sentences_in(value: Any) -> list[Any]:
    """Key and arguments of every Message in `value`, to be sent to another process beside its plain form."""
    if isinstance(value, Message):
        shown = _redacted(value)
        return [writable(shown.record())] if isinstance(shown, Message) else []
    if is_dataclass(value):
        return sentences_in([getattr(value, each.name) for each in fields(value)])
    if isinstance(value, Mapping):
        return sentences_in([*value.items()])
    return [each for item in value for each in sentences_in(item)] if isinstance(value, list | tuple) else []


def with_sentences(plain: Any, sentences: Sequence[Any]) -> Any:
    """`plain` with a Message in place of each text that is one of the `sentences_in` its original."""
    known = {str(each): each for each in map(from_record, sentences)}

    def restored(value: Any) -> Any:
        if isinstance(value, Mapping):
            return {restored(key): restored(item) for key, item in value.items()}
        if isinstance(value, list | tuple):
            return [*map(restored, value)]
        return known.get(value, value)

    return restored(plain)
