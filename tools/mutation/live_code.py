"""Replace the code of an imported module's functions, so that a mutant needs neither a changed file nor an import."""

import ast
import gc
from collections.abc import Collection, Iterator
from pathlib import Path
from types import CodeType, FunctionType, ModuleType

_REACHED = "_lines_reached_"


class LiveModule:
    """An imported module. After `watch`, `reached_lines` collects the watched lines whose statements have run."""

    def __init__(self, module: ModuleType) -> None:
        self.reached_lines: set[int] = set()
        self._namespace = vars(module)
        self._file = str(module.__file__)
        self._source = Path(self._file).read_text(encoding="utf-8")
        keys = [_key(each) for each in self._compile(self._source)]
        gc.unfreeze()  # the search does not see frozen objects
        functions = (each for each in gc.get_referrers(self._namespace) if isinstance(each, FunctionType))
        self._positions = {each: keys.index(_key(each.__code__)) for each in functions if _key(each.__code__) in keys}

    def load(self, source: str | ast.Module) -> None:
        """Give each function its code from another version of the module, which must define the same functions."""
        codes = self._compile(source)
        for function, position in self._positions.items():
            function.__code__ = codes[position]
        for value in self._namespace.values():
            if hasattr(type(value), "cache_clear"):
                value.cache_clear()

    def watch(self, lines: Collection[int]) -> None:
        """Add a probe before the statement at each line. Unlike tracing, this does not slow the other code down."""
        tree = ast.parse(self._source)
        fields = (value for node in ast.walk(tree) for _, value in ast.iter_fields(node))
        blocks = (each for each in fields if isinstance(each, list))
        statements = [(block, each) for block in blocks for each in block if isinstance(each, ast.stmt)]
        for line in lines:
            enclosing = [(block, each) for block, each in statements if each.lineno <= line <= (each.end_lineno or 0)]
            block, innermost = enclosing[-1]  # the walk goes from the outside in
            (probe,) = ast.parse(f"{_REACHED}.add({line})").body
            block.insert(block.index(innermost), ast.increment_lineno(probe, line - 1))
        self._namespace[_REACHED] = self.reached_lines
        self.load(tree)

    def _compile(self, source: str | ast.Module) -> list[CodeType]:
        return list(_definitions(compile(source, self._file, "exec")))


def _key(code: CodeType) -> tuple[str, int]:
    return code.co_qualname, code.co_firstlineno


def _definitions(code: CodeType) -> Iterator[CodeType]:
    """Yield the code of classes, functions and methods. That of local functions is a part of it."""
    for each in code.co_consts:
        if isinstance(each, CodeType) and "<" not in each.co_qualname:
            yield each
            yield from _definitions(each)
