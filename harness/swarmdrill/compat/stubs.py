"""Generate type stubs for the old import paths, which a type checker cannot find through the import hook.

setup.py runs this file without the package's dependencies, so it reads the sources and imports none of them.

An old module's stub re-exports the current names. A type checker allows no additions to a class from outside, so a
current module with renamed members or parameters gets a stub too: its own declarations, plus the old ones.
"""

import ast
import json
from collections.abc import Iterator, Mapping
from copy import deepcopy
from pathlib import Path

Renames = Mapping[str, str]  # old name -> current name
_OLD_SIGNATURE_PREFIX = "_released_"
# Users extend these classes, and may give a helper of any type an old name.
_EXTENDED_CLASSES = ("DocumentProcedure",)


class Stubs:
    """The stubs for the package in a directory."""

    def __init__(self, package: Path) -> None:
        self._package = package
        self._moves = json.loads((package / "compat" / "moves.json").read_bytes())
        self._trees: dict[str, ast.Module] = {}

    def write(self, target: Path, *, editable: bool = False) -> None:
        """Write the stubs below `target`. An editable install gets none for current modules: they would go stale."""
        modules = self._moves["modules"]
        packages = {module.rpartition(".")[0] for module in modules}
        stubs = {}
        for module in modules:
            path = Path(*module.split("."), "__init__" if module in packages else "")
            stubs[path] = self._old_module(module, old_signatures=not editable)
        if not editable:
            changed = {place.partition(":")[0] for place in (*self._moves["members"], *self._moves["keywords"])}
            stubs |= {self._source_path(module): self._current_module(module) for module in changed}
        for path, text in stubs.items():
            (target / path).parent.mkdir(parents=True, exist_ok=True)
            (target / path).with_suffix(".pyi").write_text(text, encoding="utf-8")

    def _source_path(self, module: str) -> Path:
        path = Path(*module.split("."))
        file = path.with_suffix(".py")
        return file if (self._package / file).exists() else path / "__init__.py"

    def _parse(self, module: str) -> ast.Module:
        tree = ast.parse((self._package / self._source_path(module)).read_bytes())
        _drop_bodies(tree)
        return tree

    def _statements(self, module: str) -> list[ast.stmt]:
        if module not in self._trees:
            self._trees[module] = self._parse(module)
        return self._trees[module].body

    def _places(self, module: str) -> dict[str, str]:
        """Map each name that a current module defines, or imports from this package, to its `module:name`."""
        places: dict[str, str] = {}
        for node in self._statements(module):
            if isinstance(node, ast.ImportFrom) and node.module and node.module.startswith("swarmdrill."):
                source = node.module.removeprefix("swarmdrill.")
                places |= {each.asname or each.name: f"{source}:{each.name}" for each in node.names}
            places |= {name: f"{module}:{name}" for name in _defined_names(node)}
        return places

    def _definition(self, place: str) -> ast.stmt | None:
        module, _, name = place.partition(":")
        return next((node for node in self._statements(module) if name in _defined_names(node)), None)

    def _old_module(self, module: str, *, old_signatures: bool) -> str:
        places = self._places(self._moves["modules"][module]) | self._moves["names"].get(module, {})
        public_names = sorted(name for name in places if not name.startswith("_"))
        names = [name for name in public_names if f"{module}.{name}" not in self._moves["modules"]]
        lines = []
        for name in names:
            place = places[name]
            source, _, current = place.partition(":")
            has_old_signature = old_signatures and place in self._moves["keywords"]
            if has_old_signature and isinstance(self._definition(place), ast.FunctionDef):
                current = _OLD_SIGNATURE_PREFIX + current
            lines.append(f"from swarmdrill.{source} import {current} as {name}\n")
        return f"{''.join(lines)}__all__ = {names}\n"

    def _current_module(self, module: str) -> str:
        tree = self._parse(module)
        for node in list(tree.body):
            if isinstance(node, ast.FunctionDef):
                if keywords := self._moves["keywords"].get(f"{module}:{node.name}"):
                    tree.body.append(_renamed(node, _OLD_SIGNATURE_PREFIX + node.name, keywords))
            elif isinstance(node, ast.ClassDef):
                self._add_old_members(node, f"{module}:{node.name}")
        return f"{ast.unparse(tree)}\nimport typing as _typing\n"

    def _add_old_members(self, owner: ast.ClassDef, place: str) -> None:
        members: Renames = self._moves["members"].get(place, {})
        methods = [node for node in owner.body if isinstance(node, ast.FunctionDef)]
        for old, new in members.items():
            owner.body += _old_member(owner, old, new, self._moves["keywords"].get(f"{place}.{new}", {}))
        for method in methods:
            keywords = self._moves["keywords"].get(f"{place}.{method.name}")
            if keywords and method.name not in members.values():
                position = owner.body.index(method)
                owner.body[position : position + 1] = _overloads(method, keywords)
        fields = self._fields(place)
        if fields.keys() & members.values() and all(method.name != "__init__" for method in methods):
            owner.body += _overloads(_constructor(fields), members)

    def _fields(self, place: str) -> dict[str, tuple[str, bool]]:
        """Return each parameter of a dataclass's constructor by name: its source, and whether it is keyword-only."""
        owner = self._definition(place)
        if not isinstance(owner, ast.ClassDef):
            return {}
        decorators = " ".join(map(ast.unparse, owner.decorator_list))
        if "dataclass" not in decorators:
            return {}
        fields: dict[str, tuple[str, bool]] = {}
        places = self._places(place.partition(":")[0])
        for base in map(ast.unparse, reversed(owner.bases)):
            fields |= self._fields(places[base]) if base in places else {}
        is_keyword_only = "kw_only=True" in decorators
        for node in (each for each in owner.body if isinstance(each, ast.AnnAssign)):
            name, annotation = ast.unparse(node.target), ast.unparse(node.annotation)
            value = ast.unparse(node.value) if node.value else ""
            if annotation == "KW_ONLY":
                is_keyword_only = True
            elif "ClassVar" not in annotation and "init=False" not in value:
                has_default = "default" in value if value.lower().startswith("field(") else bool(value)
                parameter = f"{name}: {annotation}{' = ...' if has_default else ''}"
                fields[name] = (parameter, is_keyword_only or "kw_only=True" in value)
        return fields


def _defined_names(node: ast.stmt) -> Iterator[str]:
    if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
        yield node.name
    elif isinstance(node, ast.Assign | ast.AnnAssign):
        targets = node.targets if isinstance(node, ast.Assign) else [node.target]
        yield from (each.id for target in targets for each in ast.walk(target) if isinstance(each, ast.Name))


def _drop_bodies(parent: ast.Module | ast.ClassDef) -> None:
    """Reduce functions to declarations, except for the constructors, which declare an instance's attributes."""
    for node in parent.body:
        if isinstance(node, ast.ClassDef):
            _drop_bodies(node)
        elif isinstance(node, ast.FunctionDef) and node.name not in ("__init__", "__post_init__"):
            _drop_body(node)


def _drop_body(function: ast.FunctionDef) -> None:
    function.body = function.body[:1] if ast.get_docstring(function) else ast.parse("...").body


def _renamed(function: ast.FunctionDef, name: str, keywords: Renames) -> ast.FunctionDef:
    """Return a declaration of the function with this name and its old parameter names."""
    copy = deepcopy(function)
    copy.name = name
    _drop_body(copy)
    old_by_new = {new: old for old, new in keywords.items()}
    for parameter in (*copy.args.args, *copy.args.kwonlyargs):
        parameter.arg = old_by_new.get(parameter.arg, parameter.arg)
    return copy


def _overloads(method: ast.FunctionDef, keywords: Renames) -> list[ast.FunctionDef]:
    variants = [method, _renamed(method, method.name, keywords)]
    for variant in variants:
        variant.decorator_list.insert(0, ast.parse("_typing.overload", mode="eval").body)
    return variants


def _constructor(fields: Mapping[str, tuple[str, bool]]) -> ast.FunctionDef:
    parameters = [source for source, is_keyword_only in fields.values() if not is_keyword_only]
    if keyword_only := [source for source, is_keyword_only in fields.values() if is_keyword_only]:
        parameters += ["*", *keyword_only]
    (function,) = ast.parse(f"def __init__(self, {', '.join(parameters)}) -> None: ...").body
    assert isinstance(function, ast.FunctionDef)
    return function


def _old_member(owner: ast.ClassDef, old: str, new: str, keywords: Renames) -> list[ast.stmt]:
    """Return the declarations of an old member. An instance attribute is added to the constructor instead."""
    if owner.name in _EXTENDED_CLASSES:
        return ast.parse(f"{old}: _typing.Any").body
    definitions = {name: node for node in reversed(owner.body) for name in _defined_names(node)}
    definition, constructor = definitions.get(new), definitions.get("__init__")
    if isinstance(definition, ast.FunctionDef):
        return [_renamed(definition, old, keywords)]
    annotation = ast.unparse(definition.annotation) if isinstance(definition, ast.AnnAssign) else "_typing.Any"
    if isinstance(definition, ast.Assign) or "ClassVar" in annotation:
        return ast.parse(f"{old} = {new}").body
    if definition is None and isinstance(constructor, ast.FunctionDef):
        constructor.body += ast.parse(f"self.{old} = self.{new}").body
        return []
    # A property, because an annotated attribute would be another field of a dataclass.
    source = f"@property\ndef {old}(self) -> {annotation}: ...\n"
    if not any("frozen=True" in ast.unparse(each) for each in owner.decorator_list):
        source += f"@{old}.setter\ndef {old}(self, value: {annotation}) -> None: ...\n"
    return ast.parse(source).body
