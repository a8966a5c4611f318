"""A file that a person wrote, held against its form: everything that is wrong, with file, line and column."""

from collections.abc import Callable, Sequence
from difflib import get_close_matches
from typing import Any, TypeVar, get_args

from pydantic import BaseModel, TypeAdapter, ValidationError

from swarmdrill.base.documents.yaml_file import YamlFile
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import Message, quoted, said

M = TypeVar("M", bound=BaseModel)
Where = tuple[str | int, ...]


def as_form(
    file: YamlFile, form: type[M], parts: Sequence[type[BaseModel]], is_text: Callable[[Where], bool] = lambda _: False
) -> M:
    """What the file holds, as `form`.

    Args:
        parts: the other models in it, for fields that are misspelt.
        is_text: whether what stands at a path is handed on as it was written, also where YAML takes it for a number.
    Raises:
        UsageProblem: with file, line and column of what is wrong.
    """
    try:
        return TypeAdapter(form).validate_python(_as_written(file.data, file, is_text))
    except ValidationError as wrong:
        problems: dict[Where, Message] = {}
        for error in wrong.errors(include_url=False):
            # For an invalid key, pydantic adds a marker to the path.
            where = tuple(part for part in error["loc"] if part != "[key]")
            problems.setdefault(where, file.problem(where, _problem(dict(error), where, (form, *parts))).message)
        raise UsageProblem(said("{lines:lines}", lines=problems.values())) from None


def _as_written(value: Any, file: YamlFile, is_text: Callable[[Where], bool], where: Where = ()) -> Any:
    if isinstance(value, dict):
        return {key: _as_written(each, file, is_text, (*where, str(key))) for key, each in value.items()}
    if isinstance(value, list):
        return [_as_written(each, file, is_text, (*where, number)) for number, each in enumerate(value)]
    return file.texts.get(where, value) if is_text(where) and value is not None else value


def _problem(error: dict[str, Any], where: Where, models: Sequence[type[BaseModel]]) -> Message:
    """What pydantic found, in words that name the field."""
    field = ".".join(map(str, where))
    match error["type"]:
        case "value_error":
            what = str(error["ctx"]["error"])
            return said("{field}: {problem}", field=field, problem=what) if field else quoted(what)
        case "extra_forbidden":
            return _unknown(where, models)
        case "bool_type":
            return said("{field}: expected true or false", field=field)
        case "list_type":
            return said("{field}: expected a list, such as [a, b] or []", field=field)
        case "model_type" | "dict_type" if field:
            return said("{field}: expected fields in the form `name: value`", field=field)
        case "missing":
            return said("{field} is missing", field=field)
    return said("{field}: {problem}", field=field, problem=error["msg"])


def _unknown(where: Where, models: Sequence[type[BaseModel]]) -> Message:
    """A field that there is not, with the one that is meant perhaps."""
    at_path = models[:1]
    for key in (each for each in where[:-1] if isinstance(each, str)):
        at_path = [inner for model in at_path for inner in _models_in(_fields(model).get(key))]
    known = [name for model in at_path or models for name in _fields(model) if name != where[-1]]
    near = get_close_matches(str(where[-1]), known, 1)
    if near:
        return said("unknown field {name}; did you mean {near}?", name=str(where[-1]), near=near[0])
    if at_path:
        return said("unknown field {name}; valid here: {names:,}", name=str(where[-1]), names=sorted({*known}))
    return said("unknown field {name}", name=str(where[-1]))


def _fields(model: type[BaseModel]) -> dict[str, object]:
    return {field.alias or name: field.annotation for name, field in model.model_fields.items()}


def _models_in(annotation: object) -> list[type[BaseModel]]:
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        return [annotation]
    return [model for each in get_args(annotation) for model in _models_in(each)]
