"""Decode SwarmKit's stored objects into documents with the field names and values of the Engine API."""

import json
from collections.abc import Callable, Mapping
from typing import Any

from swarmdrill._internal.backup.protobuf import message_classes
from swarmdrill._internal.commands.upgrade.preflight.api_fields import DERIVED, ENUMS, OBJECTS


def _decode_text(encoded: bytes) -> str:
    return encoded.decode(errors="replace")


# Text is parsed as bytes, because protobuf rejects a whole message for one invalid character in a label.
_WIRE_TYPES = {"string": "bytes", "[string]": "[bytes]", "json": "bytes", "map": "[entry]"}
_WIRE_TYPES |= dict.fromkeys(ENUMS, "uint64")
# Like `OBJECTS`, this maps each protobuf message's field names to (field number, type). A type in brackets is a list.
_HELPER_MESSAGES = {
    "entry": {"key": (1, "bytes"), "value": (2, "bytes")},
    "duration": {"seconds": (1, "int64"), "nanos": (2, "int64")},
    "Int64Value": {"value": (1, "int64")},
    "BoolValue": {"value": (1, "bool")},
}
_CONVERTERS: Mapping[str, Callable[[Any], object]] = {
    "string": _decode_text,
    "json": lambda encoded: json.loads(encoded) or None,
    "map": lambda entries: {_decode_text(each.key): _decode_text(each.value) for each in entries},
    "duration": lambda duration: duration.seconds * 10**9 + duration.nanos,
    "float": lambda number: round(number, 6),
    "Int64Value": lambda wrapper: wrapper.value,
    "BoolValue": lambda wrapper: wrapper.value,
}
# DERIVED, in place of a field number, marks an API field that SwarmKit stores elsewhere or not at all.
_OBJECT_MESSAGES = {
    object_type: {
        name: (number, _WIRE_TYPES.get(type_, type_)) for name, (number, type_) in fields.items() if number != DERIVED
    }
    for object_type, fields in OBJECTS.items()
}
_MESSAGE_CLASSES = message_classes(_HELPER_MESSAGES | _OBJECT_MESSAGES)


def decode_object(object_type: str, encoded: bytes) -> dict[str, Any]:
    """Decode a message of a type in `api_fields.OBJECTS`. Raises DecodeError or ValueError if it is damaged."""
    return _convert_message(object_type, _MESSAGE_CLASSES[object_type].FromString(encoded))


def _convert_message(object_type: str, parsed: Any) -> dict[str, Any]:
    stored = {field.name for field, _ in parsed.ListFields()}
    # Protobuf omits an enum that has its first value, so include enums even if they are not stored.
    return {
        name: _convert_value(type_, getattr(parsed, name))
        for name, (_, type_) in OBJECTS[object_type].items()
        if name in stored or type_ in ENUMS
    }


def _convert_value(type_: str, value: Any) -> object:
    if type_.startswith("["):
        return [_convert_value(type_.strip("[]"), each) for each in value]
    if type_ in OBJECTS:
        return _convert_message(type_, value)
    if type_ in ENUMS:
        name_by_number = dict(enumerate(ENUMS[type_].split()))  # one string has all names, in numeric order
        return name_by_number.get(value, "unknown")
    return _CONVERTERS[type_](value) if type_ in _CONVERTERS else value
