"""Keep the old field names of a class working in users' dataclasses and in stored pickles."""

from collections.abc import Callable, Mapping
from functools import wraps
from inspect import get_annotations, getattr_static, signature
from typing import Any

from swarmdrill.compat.keywords import with_released_keywords
from swarmdrill.compat.overrides import AttributeAlias


def redeclare_field(subclass: type, old_name: str, new_name: str) -> None:
    """Turn a subclass's declaration of an old field into one of the current field, before `@dataclass` reads it."""
    annotations = get_annotations(subclass)
    if new_name in annotations:
        return
    if old_name in annotations:
        subclass.__annotations__ = {new_name if name == old_name else name: each for name, each in annotations.items()}
        if old_name in vars(subclass):  # its default
            setattr(subclass, new_name, vars(subclass)[old_name])
    elif not any(old_name in getattr(mixin, "__dataclass_fields__", ()) for mixin in subclass.__bases__):
        return
    setattr(subclass, old_name, AttributeAlias(subclass, old_name, new_name))


def accept_old_fields(subclass: type) -> None:
    """Make the constructor that `@dataclass` may generate for a subclass accept the old field names."""
    if getattr_static(subclass, "__new__") is object.__new__:
        subclass.__new__ = _AdaptingNew()  # type: ignore[assignment, method-assign]


class _AdaptingNew:
    """A `__new__` that adapts `__init__` on first use, because no hook runs after a class's decorators."""

    def __get__(self, _: object, subclass: Any) -> Callable[..., object]:
        constructor = subclass.__init__
        if not hasattr(constructor, "_released_keywords"):
            parameters = signature(constructor).parameters
            pairs = _attribute_renames(subclass).items()
            if renamed := tuple((old, new) for old, new in pairs if new in parameters and old not in parameters):
                subclass.__init__ = with_released_keywords(constructor, renamed)

        @wraps(constructor)  # `inspect.signature` of a class prefers `__new__`
        def new(cls: type, /, *_: object, **__: object) -> object:
            return object.__new__(cls)

        return new


def _attribute_renames(owner: type) -> dict[str, str]:
    members = {name: member for each in reversed(owner.__mro__) for name, member in vars(each).items()}
    return {name: member.new_name for name, member in members.items() if isinstance(member, AttributeAlias)}


def accept_old_pickles(owner: Any) -> None:
    """Give the attributes in a pickle their current names when it is loaded."""
    if not hasattr(owner, "__setstate__"):
        owner.__setstate__ = _set_state


def _set_state(instance: object, state: Any) -> None:
    parts: tuple[Mapping[str, object] | None, ...] = state if isinstance(state, tuple) else (state, None)
    attributes, slots = parts
    renamed = _attribute_renames(type(instance))
    vars(instance).update({renamed.get(name, name): value for name, value in (attributes or {}).items()})
    for name, value in (slots or {}).items():
        object.__setattr__(instance, name, value)
