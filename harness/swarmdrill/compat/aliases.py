"""Keep renamed attributes, methods and parameters working under their old names from earlier releases.

The aliases are set on the classes themselves, so that instances which current code creates have them too.
`overrides` handles users' own versions of methods and properties, and `records` those of fields.
"""

import sys
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import is_dataclass
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from inspect import getattr_static, isfunction
from types import ModuleType

from swarmdrill.compat import records
from swarmdrill.compat.keywords import with_released_keywords
from swarmdrill.compat.overrides import AttributeAlias, is_alias, link_method, link_property, original_of

# `module:Class` or `module:Class.method` -> {old name: current name}.
Renames = Mapping[str, Mapping[str, str]]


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
                owner = getattr(module, class_name)
                _accept_old_keywords(owner, method_name, renamed)
                for base in owner.__mro__[1:]:  # the method may have an old name there
                    inherited = self._members.get(f"{base.__module__}:{base.__name__}", {})
                    if method_name in inherited.values():
                        _link(owner, inherited, method_name)
        for target, renamed in self._members.items():
            if target.startswith(module_prefix):
                _alias_members(getattr(module, target.removeprefix(module_prefix)), renamed)


def _accept_old_keywords(owner: type, name: str, renamed: Mapping[str, str]) -> None:
    method = original_of(getattr_static(owner, name))
    pairs = tuple(renamed.items())  # hashable, for the cache
    if isinstance(method, classmethod | staticmethod):
        setattr(owner, name, type(method)(with_released_keywords(method.__func__, pairs)))
    else:
        setattr(owner, name, with_released_keywords(method, pairs))


def _alias_members(owner: type, renamed: Mapping[str, str]) -> None:
    """Make the old members of a class work as attributes, as constructor keywords and in subclasses."""
    linked = {new_name for new_name in {*renamed.values()} if _link(owner, renamed, new_name)}
    attributes = {old_name: new_name for old_name, new_name in renamed.items() if new_name not in linked}
    for old_name, new_name in attributes.items():
        setattr(owner, old_name, AttributeAlias(owner, old_name, new_name))
    if attributes:
        records.accept_old_pickles(owner)
    # Accept the old field names as constructor keywords.
    if issubclass(owner, tuple):  # a NamedTuple
        _accept_old_keywords(owner, "__new__", renamed)
        _accept_old_keywords(owner, "_replace", renamed)
    elif is_dataclass(owner):
        _accept_old_keywords(owner, "__init__", renamed)

    def link_definitions(subclass: type) -> None:
        for new_name in linked & vars(subclass).keys():
            if not any(new == new_name and old in vars(subclass) for old, new in renamed.items()):
                _link(subclass, renamed, new_name)

    def init_subclass(subclass: type, /, **options: object) -> None:
        super(owner, subclass).__init_subclass__(**options)  # type: ignore[arg-type]
        link_definitions(subclass)
        if attributes and not subclass.__module__.startswith("swarmdrill."):
            _forward_attributes(subclass, owner, attributes)

    owner.__init_subclass__ = classmethod(init_subclass)  # type: ignore[assignment]
    for subclass in _descendants(owner):
        link_definitions(subclass)


def _descendants(owner: type) -> Iterator[type]:
    subclasses: list[type] = owner.__subclasses__()
    for subclass in subclasses:
        yield subclass
        yield from _descendants(subclass)


def _link(owner: type, renamed: Mapping[str, str], new_name: str) -> bool:
    """Link a method or property to its old names. Return False if the member is neither."""
    old_names = [old for old, new in renamed.items() if new == new_name]
    member = getattr_static(owner, new_name, None)
    if isinstance(member, property):
        link_property(owner, old_names, new_name)
    elif isfunction(member) and new_name not in getattr(owner, "__dataclass_fields__", ()):
        link_method(owner, old_names, new_name)
    else:
        return False
    return True


def _forward_attributes(subclass: type, owner: type, renamed: Mapping[str, str]) -> None:
    """Make current code use the fields, constants and class methods that a subclass or mixin has under old names."""
    for old_name, new_name in renamed.items():
        if new_name in getattr(owner, "__dataclass_fields__", ()):
            records.accept_old_fields(subclass)
            if _is_old_path_imported():  # otherwise the program means a new field of its own
                records.redeclare_field(subclass, old_name, new_name)
            continue
        nearest = next(vars(each) for each in subclass.__mro__ if vars(each).keys() & {old_name, new_name})
        if new_name in nearest or is_alias(nearest[old_name]):
            continue
        override, original = nearest[old_name], getattr(owner, new_name, None)
        if not isfunction(override):
            setattr(subclass, new_name, override)
        elif callable(original):  # otherwise it is a helper that happens to have the old name
            new_to_old = tuple((new, old) for old, new in getattr(original, "_released_keywords", ()))
            setattr(subclass, new_name, with_released_keywords(override, new_to_old))


class OldPathModule(ModuleType):
    """A module that was imported by a path of an earlier release."""


def _is_old_path_imported() -> bool:
    return any(issubclass(type(module), OldPathModule) for module in list(sys.modules.values()))
