"""Make current code use a method or property that a user has overridden or patched under its old name.

Both names act as one in the method resolution order. The lookup happens on every call, so it finds mixins and patches.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import wraps
from inspect import currentframe, getattr_static, isfunction, signature, unwrap
from traceback import walk_stack
from typing import Any

_aliases: set[Callable[..., Any]] = set()
_originals: dict[Callable[..., Any], Callable[..., Any]] = {}  # by the function that has taken their place


class AttributeAlias:
    """A descriptor, stored on `owner` under `old_name`, that forwards every access to `new_name`."""

    def __init__(self, owner: type, old_name: str, new_name: str) -> None:
        self._old_name, self.new_name = old_name, new_name
        self._original = getattr_static(owner, new_name, None)

    def __get__(self, instance: object, accessed_class: type) -> Any:
        # If a subclass overrides the old name, this access is the override's `super().old_name`. The new name leads to
        # that same override, so use the original to avoid endless recursion.
        is_overridden = not is_alias(getattr_static(accessed_class, self._old_name))
        if is_overridden and hasattr(self._original, "__get__"):
            return self._original.__get__(instance, accessed_class)
        # On the class itself, a dataclass field without a default does not exist. Return this descriptor then.
        if instance is None:
            return getattr(accessed_class, self.new_name, self)
        return getattr(instance, self.new_name)

    def __set__(self, instance: object, value: object) -> None:
        # The class's own `__setattr__` has already allowed this, or a frozen dataclass has bypassed it on purpose.
        object.__setattr__(instance, self.new_name, value)

    def __delete__(self, instance: object) -> None:
        delattr(instance, self.new_name)


def is_alias(member: object) -> bool:
    return isinstance(member, AttributeAlias) or (isfunction(member) and member in _aliases)


def original_of(member: Any) -> Any:
    """Return the method that `link_method` replaced with `member`, or else `member` itself."""
    return _originals.get(member, member) if isfunction(member) else member


def link_method(owner: type, old_names: Sequence[str], new_name: str) -> None:
    """Serve a method under all its names. Each is a plain function, which `mock.create_autospec` requires."""
    method = original_of(getattr_static(owner, new_name))
    definitions = (vars(each).get(new_name) for each in owner.__mro__)
    old_keywords = {new: old for each in definitions for old, new in getattr(each, "_released_keywords", ())}

    @wraps(method)
    def dispatch(self: object, /, *args: object, **kwargs: object) -> Any:
        for override in _find_overrides(self, owner, old_names, new_name):
            for keywords in ({old_keywords.get(name, name): value for name, value in kwargs.items()}, kwargs):
                if _accepts(override, args, keywords):  # otherwise it is a helper that happens to have the old name
                    return override(*args, **keywords)
        return method(self, *args, **kwargs)

    _originals[dispatch] = method
    setattr(owner, new_name, dispatch)
    for old_name in _unclaimed(owner, old_names):
        setattr(owner, old_name, _method_alias(method, old_name, new_name, old_keywords))


def _method_alias(
    method: Callable[..., Any],
    old_name: str,
    new_name: str,
    old_keywords: Mapping[str, str],
) -> Callable[..., Any]:
    new_keywords = {old: new for new, old in old_keywords.items()}

    @wraps(method)
    def alias(self: object, /, *args: object, **kwargs: object) -> Any:
        if not hasattr(method, "_released_keywords"):  # a subclass's method knows only the current names
            kwargs = {new_keywords.get(name, name): value for name, value in kwargs.items()}
        if getattr_static(self, old_name, None) is alias:
            return getattr(self, new_name)(*args, **kwargs)
        return method(self, *args, **kwargs)  # an override or a patch is calling the original

    _aliases.add(alias)
    return alias


def link_property(owner: type, old_names: Sequence[str], new_name: str) -> None:
    """Serve a property under all its names."""
    original = getattr_static(owner, new_name)

    @wraps(original.fget)
    def dispatch(self: object) -> Any:
        for value in _find_overrides(self, owner, old_names, new_name):
            if getattr(value, "__self__", None) is not self:  # a method is a helper that happens to have the old name
                return value
        return original.fget(self)

    for old_name in _unclaimed(owner, old_names):
        setattr(owner, old_name, AttributeAlias(owner, old_name, new_name))
    setattr(owner, new_name, original.getter(dispatch))


def _unclaimed(owner: type, names: Sequence[str]) -> list[str]:
    """Return the names under which the class has no member of a user's."""
    members = {name: getattr_static(owner, name, None) for name in names}
    return [name for name, member in members.items() if member is None or is_alias(member)]


def _find_overrides(instance: object, owner: type, old_names: Sequence[str], new_name: str) -> Iterator[Any]:
    """Yield the bound members with an old name that directly override `owner`'s definition of the new name."""
    classes = type(instance).__mro__
    if owner not in classes:
        return
    own_attributes = getattr(instance, "__dict__", {})
    namespaces: list[Mapping[str, Any]] = []
    for namespace in (own_attributes, *map(vars, classes[: classes.index(owner)])):
        # Everything up to another definition of the new name has had its turn, and has called `super()`.
        namespaces = [] if new_name in namespace else [*namespaces, namespace]
    for namespace in (*namespaces, vars(owner)):
        for member in (namespace[name] for name in old_names if name in namespace):
            if not is_alias(member) and not _is_running(member, instance):
                needs_binding = namespace is not own_attributes and hasattr(member, "__get__")
                yield member.__get__(instance, type(instance)) if needs_binding else member


def _is_running(member: object, instance: object) -> bool:
    """Whether the member is itself the caller, as when a method with the old name calls the new one."""
    function = member.fget if isinstance(member, property) else member
    code = getattr(unwrap(function), "__code__", None) if isfunction(function) else None
    if code is None or not code.co_argcount:
        return False
    frames = (frame for frame, _ in walk_stack(currentframe()) if frame.f_code is code)
    # A decorator's wrappers all have the same code. Only their closures tell them apart.
    expected = {**_closure_of(function), code.co_varnames[0]: instance}
    return any(all(frame.f_locals.get(name) is value for name, value in expected.items()) for frame in frames)


def _closure_of(function: Any) -> dict[str, object]:
    original = unwrap(function)
    values = {}
    for name, cell in zip(original.__code__.co_freevars, original.__closure__ or (), strict=True):
        with suppress(ValueError):  # the variable is not assigned yet
            values[name] = cell.cell_contents
    return values


def _accepts(function: Any, args: Sequence[object], kwargs: Mapping[str, object]) -> bool:
    """Whether the function takes these arguments. A decorator may supply others, so only its own signature counts."""
    try:
        signature(function, follow_wrapped=False).bind(*args, **kwargs)
    except TypeError:
        return False
    except ValueError:  # a built-in function without a signature
        return True
    return True
