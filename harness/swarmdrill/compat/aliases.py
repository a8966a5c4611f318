"""Keep renamed attributes, methods and parameters working under their old names from earlier releases.

The aliases are set on the classes themselves, so that instances which current code creates have them too. Users may
also override or patch a member under its old ("released") name, and current code must then call their version.
`_Alias` forwards old names to new ones. For the reverse, see `_PatchableMethod` and `forward_overrides`.
"""

import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import is_dataclass
from functools import cache, wraps
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from inspect import getattr_static, isfunction, signature, unwrap
from types import ModuleType
from typing import Any

# `module:Class` or `module:Class.method` -> {old name: current name}.
Renames = Mapping[str, Mapping[str, str]]


@cache
def with_released_keywords(function: Callable[..., Any], renamed: tuple[tuple[str, str], ...]) -> Callable[..., Any]:
    """Wrap a function so that it accepts and shows its old parameter names. `renamed` has (old, new) pairs."""
    new_by_old = dict(renamed)
    old_by_new = {new: old for old, new in renamed}
    if not isfunction(unwrap(function)) or hasattr(function, "_released_keywords"):
        return function  # a test's mock, or a function that is wrapped already

    @wraps(function)
    def wrapper(*args: object, **kwargs: object) -> Any:
        # Sort old names last, so that they win: `dataclasses.replace` also passes the unchanged value by its new name.
        names = sorted(kwargs, key=lambda name: name in new_by_old)
        return function(*args, **{new_by_old.get(name, name): kwargs[name] for name in names})

    new_signature = signature(function)
    parameters = [each.replace(name=old_by_new.get(each.name, each.name)) for each in new_signature.parameters.values()]
    vars(wrapper).update(__signature__=new_signature.replace(parameters=parameters), _released_keywords=renamed)
    if hasattr(function, "cache_clear"):
        vars(wrapper)["cache_clear"] = function.cache_clear
    return wrapper


def install_aliases(prefix: str, members: Renames, keywords: Renames) -> None:
    """Alias the classes of every module, now or when it is imported. Calling this again does nothing.

    `members` has the renamed attributes and methods, and `keywords` the renamed parameters. `prefix` completes the
    module names in their keys.
    """
    if any(isinstance(each, _AliasingFinder) for each in sys.meta_path):
        return
    finder = _AliasingFinder(prefix, members, keywords)
    sys.meta_path.insert(0, finder)
    for name in finder.modules & sys.modules.keys():
        finder.alias_classes(sys.modules[name])


def _is_method(target: str) -> bool:
    return "." in target.partition(":")[2]  # `module:Class.method`, as opposed to `module:function`


class _AliasingFinder:
    """An import hook that adds the old names to a module's classes when it is imported."""

    def __init__(self, prefix: str, members: Renames, keywords: Renames) -> None:
        self._members = {prefix + target: renamed for target, renamed in members.items()}
        self._method_keywords = {prefix + target: renamed for target, renamed in keywords.items() if _is_method(target)}
        self.modules = {target.partition(":")[0] for target in (*self._members, *self._method_keywords)}

    def find_spec(self, name: str, path: Sequence[str] | None, _: object = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(name, path) if name in self.modules else None
        if not spec or not spec.origin:
            return None
        alias_classes = self.alias_classes

        class Loader(SourceFileLoader):
            def exec_module(self, module: ModuleType) -> None:
                super().exec_module(module)
                alias_classes(module)

        spec.loader = Loader(name, spec.origin)
        return spec

    def alias_classes(self, module: ModuleType) -> None:
        module_prefix = f"{module.__name__}:"
        for target, renamed in self._method_keywords.items():
            if target.startswith(module_prefix):
                class_name, _, method_name = target.removeprefix(module_prefix).partition(".")
                _accept_old_keywords(getattr(module, class_name), method_name, renamed)
        for target, renamed in self._members.items():
            if target.startswith(module_prefix):
                _alias_members(getattr(module, target.removeprefix(module_prefix)), renamed)


def _accept_old_keywords(owner: type, name: str, renamed: Mapping[str, str]) -> None:
    method = getattr_static(owner, name)
    pairs = tuple(renamed.items())  # hashable, for the cache
    if isinstance(method, _PatchableMethod):  # inherited from a class that has its aliases already
        method = method.__wrapped__
    if isinstance(method, classmethod | staticmethod):
        setattr(owner, name, type(method)(with_released_keywords(method.__func__, pairs)))
    else:
        setattr(owner, name, with_released_keywords(method, pairs))


def _alias_members(owner: type, renamed: Mapping[str, str]) -> None:
    """Make the old members of a class work as attributes, as constructor keywords and in subclasses."""
    # Forward each old name to its new one.
    for old_name, new_name in renamed.items():
        setattr(owner, old_name, _Alias(owner, old_name, new_name))
    # Let a patch of a method's old name take effect under its new name too.
    for new_name in {*renamed.values()}:
        if isfunction(method := vars(owner).get(new_name)):
            old_names = [old for old, new in renamed.items() if new == new_name]
            setattr(owner, new_name, _PatchableMethod(owner, old_names, method))
    # Accept the old field names as constructor keywords.
    if issubclass(owner, tuple):  # a NamedTuple
        _accept_old_keywords(owner, "__new__", renamed)
        _accept_old_keywords(owner, "_replace", renamed)
    elif is_dataclass(owner):
        _accept_old_keywords(owner, "__init__", renamed)

    def forward_overrides(subclass: type, /, **options: object) -> None:
        """Make current code call a member that a user's subclass overrides under its old name."""
        super(owner, subclass).__init_subclass__(**options)  # type: ignore[arg-type]
        if not subclass.__module__.startswith("swarmdrill."):
            for old_name in renamed.keys() & vars(subclass).keys():
                new_name = renamed[old_name]
                setattr(subclass, new_name, _adapt_override(vars(subclass)[old_name], getattr(owner, new_name, None)))

    owner.__init_subclass__ = classmethod(forward_overrides)  # type: ignore[assignment]


def _adapt_override(override: Any, overridden: object) -> Any:
    """Wrap a user's override, which has the old parameter names, so that current code can call it with the new ones."""
    old_to_new = getattr(overridden, "_released_keywords", ())
    if not old_to_new or not isfunction(override):
        return override
    # `with_released_keywords` translates each pair's first name to its second. Here that must be from new to old.
    new_to_old = tuple((new_name, old_name) for old_name, new_name in old_to_new)
    return with_released_keywords(override, new_to_old)


class _Alias:
    """A descriptor, stored on `aliased_class` under `old_name`, that forwards every access to `new_name`."""

    def __init__(self, aliased_class: type, old_name: str, new_name: str) -> None:
        self._aliased_class, self._old_name, self._new_name = aliased_class, old_name, new_name

    def __get__(self, instance: object, accessed_class: type) -> Any:
        # If a subclass overrides the old name, this access is the override's `super().old_name`. The subclass's new
        # name leads to that same override (see `forward_overrides`), so use the original to avoid endless recursion.
        is_overridden = not isinstance(getattr_static(accessed_class, self._old_name), _Alias)
        if is_overridden:
            original = getattr_static(self._aliased_class, self._new_name, None)
            if hasattr(original, "__get__"):
                return original.__get__(instance, accessed_class)
        # On the class itself, a dataclass field without a default does not exist. Return this descriptor then.
        if instance is None:
            return getattr(accessed_class, self._new_name, self)
        return getattr(instance, self._new_name)

    def __set__(self, instance: object, value: object) -> None:
        setattr(instance, self._new_name, value)

    def __delete__(self, instance: object) -> None:
        delattr(instance, self._new_name)


class _PatchableMethod:
    """Wraps a renamed method, so that patching its old name on the class (`mock.patch`) also replaces the new one."""

    def __init__(self, aliased_class: type, old_names: Sequence[str], method: Callable[..., Any]) -> None:
        self._aliased_class, self._old_names, self.__wrapped__ = aliased_class, old_names, method

    def __get__(self, instance: object, accessed_class: type | None = None) -> Any:
        method = self.__wrapped__
        members = vars(self._aliased_class)
        for old_name in self._old_names:
            if old_name in members and not isinstance(members[old_name], _Alias):  # a patch has replaced the alias
                method = _adapt_override(members[old_name], self.__wrapped__)
        # A mock is not a descriptor, so it does not receive the instance.
        return method.__get__(instance, accessed_class) if hasattr(method, "__get__") else method
