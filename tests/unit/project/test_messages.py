"""Every message of an event, a wait or an error has a literal English template (its key), so that it can be translated.

The key is the first argument of `message`, `phase` or `step`, such as "kill {name}". The catalogue is the set of all
keys in the sources. `message` returns a `Message`: a string that keeps its key and arguments.

The helpers below are a small linter. It reports a key that is not a literal or does not match its arguments, and a
plain string passed where a `Message` is expected. It works in two passes:

1. `find_message_parameters` reads the annotations, to learn which parameters of which functions take a `Message`.
2. `find_key_violations` checks each call in a file against those parameters, and checks each key.
"""

import ast
import random
import re
import textwrap
import tomllib
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from pathlib import Path

import pytest

from fakes import ROOT
from fakes.lint import parse, violations, walk
from fakes.reporting.translation_keys import MESSAGE_FUNCTIONS, keys_of
from fakes.simulated_subject import SimulatedSubject
from swarmdrill._internal.backup.raft.model import predict
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.events import Event, Outcome, VerdictGiven
from swarmdrill._internal.base.messages import Message, message, placeholders
from swarmdrill._internal.scenario_support.sequences.actions import Action, ActionKind, plan_steps
from swarmdrill._internal.scenario_support.sequences.runner import run_sequence

# The `phase` and `step` of these modules only forward their arguments.
FORWARDING_MODULES = [ROOT / "harness/swarmdrill/_internal" / name for name in ("base/trace.py", "host/setup/steps.py")]
SOURCES = [
    path
    for folder in ("harness/swarmdrill", "scenarios")
    for path in sorted((ROOT / folder).rglob("*.py"))
    if path not in FORWARDING_MODULES
]
# Code that users copy: Python blocks in the docs, and examples in docstrings.
PAGES = [*sorted((ROOT / "docs").glob("*.md")), ROOT / "README.md", ROOT / "CONTRIBUTING.md"]
PYTHON_BLOCK = re.compile(r"^```python\n(.*?)^```", re.DOTALL | re.MULTILINE)
# An example is either a fenced block, or ends at the first empty line.
DOCSTRING_EXAMPLE = re.compile(r"^ *Example:\n( *```python\n.*?```|.*?(?=^ *$|\Z))", re.DOTALL | re.MULTILINE)
FENCE = re.compile(r"^ *```(python)?$", re.MULTILINE)
DOCTEST_PROMPT = re.compile(r"^(?P<indent> *)(?:>>>|\.\.\.) ?", re.MULTILINE)
# Keyword arguments that must be Messages in any call.
MESSAGE_KEYWORDS = ("why", "expected", "observed", "what")


# The positions of the parameters that are annotated as Message, by the name of their function or class.
MessageParameters = Mapping[str, set[int]]


def find_message_parameters(trees: Sequence[ast.Module]) -> MessageParameters:
    """Return the positions of the Message parameters of each function and class, by name.

    They come from the annotations of functions and dataclass fields. An error without its own `__init__` inherits its
    base's parameters.
    """
    positions_by_name: dict[str, set[int]] = {}
    nodes = [node for tree in trees for node in walk(tree)]
    for node in nodes:
        if isinstance(node, ast.FunctionDef) and not node.name.startswith("__"):
            # Functions of the same name cannot be told apart at a call, so their positions are merged.
            positions_by_name.setdefault(node.name, set()).update(message_positions_of_function(node))
    classes = {node.name: node for node in nodes if isinstance(node, ast.ClassDef)}
    positions_by_name |= {name: message_positions_of_constructor(name, classes) for name in classes}
    return {name: positions for name, positions in positions_by_name.items() if positions}


def message_positions_of_constructor(name: str, classes: Mapping[str, ast.ClassDef]) -> set[int]:
    """Return the positions of a class's Message constructor parameters."""
    body = classes[name].body
    for statement in body:
        if isinstance(statement, ast.FunctionDef) and statement.name == "__init__":
            return message_positions_of_function(statement)
    bases = [base.id for base in classes[name].bases if isinstance(base, ast.Name) and base.id in classes]
    fields = [each.annotation for each in body if isinstance(each, ast.AnnAssign)]
    if bases and not fields:  # the class inherits its constructor
        return message_positions_of_constructor(bases[0], classes)
    return message_positions(fields)


def message_positions_of_function(function: ast.FunctionDef) -> set[int]:
    """Return the positions of a function's Message parameters, not counting `self` and `cls`."""
    return message_positions([each.annotation for each in function.args.args if each.arg not in ("self", "cls")])


def message_positions(annotations: Sequence[ast.expr | None]) -> set[int]:
    """Return the positions of the Message annotations."""
    return {number for number, each in enumerate(annotations) if is_message_annotation(each)}


def is_message_annotation(annotation: ast.expr | None) -> bool:
    return isinstance(annotation, ast.Name) and annotation.id == "Message"


@cache
def package_message_parameters() -> MessageParameters:
    paths = (ROOT / "harness" / "swarmdrill").rglob("*.py")
    return find_message_parameters([parse(path.read_text(encoding="utf-8")) for path in paths])


def function_name(node: ast.Call) -> str:
    """Return the called function's name, without its module or object."""
    return node.func.attr if isinstance(node.func, ast.Attribute) else getattr(node.func, "id", "")


def creates_message(node: ast.Call) -> bool:
    """Whether a call creates a Message: `step(...)` and `trace.step(...)` do, but not `replica.step(...)`."""
    # `MESSAGE_FUNCTIONS` names the functions whose first argument is a key.
    if function_name(node) not in MESSAGE_FUNCTIONS:
        return False
    if isinstance(node.func, ast.Attribute):
        return ast.unparse(node.func.value) in ("trace", "steps")  # the modules in `FORWARDING_MODULES`
    return True


def is_plain_text(node: ast.expr) -> bool:
    """Whether the expression is a plain string, literal or composed, instead of a Message."""
    match node:
        case ast.JoinedStr() | ast.Constant(value=str()):
            return True
        case ast.BinOp(op=ast.Add() | ast.Mod() | ast.Mult()):
            return is_plain_text(node.left) or is_plain_text(node.right)
        case ast.Call(func=ast.Attribute(attr="format" | "join" | "replace" | "strip", value=value)):
            return isinstance(value, ast.Constant | ast.JoinedStr) or is_plain_text(value)
        case ast.Call(func=ast.Name(id="str" | "repr")):
            return True
        case ast.IfExp():
            return is_plain_text(node.body) or is_plain_text(node.orelse)
        case ast.BoolOp():
            return any(is_plain_text(value) for value in node.values)
    return False


@cache
def plain_string_variables(tree: ast.AST) -> set[str]:
    """Return the names that a function assigns plain strings to or takes as `str`."""
    names = set()
    for node in walk(tree):
        if isinstance(node, ast.Assign) and is_plain_text(node.value):
            names |= {target.id for target in node.targets if isinstance(target, ast.Name)}
        if isinstance(node, ast.arg) and isinstance(node.annotation, ast.Name) and node.annotation.id == "str":
            names.add(node.arg)
    return names


def find_key_violations(source: str, file_name: str) -> list[str]:
    """Return the file and line of each call whose message has no key, or no extractable one."""
    problems = []
    tree = parse(source)
    functions = [node for node in walk(tree) if isinstance(node, ast.FunctionDef)]
    parameters = message_parameters_for_file(tree, functions)
    assigned_names = {each.id for each in walk(tree) if isinstance(each, ast.Name) and isinstance(each.ctx, ast.Store)}
    for node in walk(tree):
        if not isinstance(node, ast.Call):
            continue
        prefix = f"{file_name}:{node.lineno}: {function_name(node)}"
        plain_variables = plain_string_variables_around(node, functions)
        # A variable that is called may share its name with an unrelated function, whose parameters do not apply.
        calls_variable = isinstance(node.func, ast.Name) and node.func.id in assigned_names
        positions = set() if calls_variable else parameters.get(function_name(node), set())
        for argument in message_arguments(node, positions):
            is_plain_variable = isinstance(argument, ast.Name) and argument.id in plain_variables
            if is_plain_text(argument) or is_plain_variable:
                problems.append(f"{prefix} takes no plain text: {ast.unparse(argument)}")
        if creates_message(node):
            problems += [f"{prefix}: {problem}" for problem in key_problems(node)]
    return problems


def message_parameters_for_file(tree: ast.Module, functions: Sequence[ast.FunctionDef]) -> MessageParameters:
    """Return the package's Message parameters, but for a private function only those of this file's definition.

    Another file may have an unrelated private function of the same name.
    """
    local_parameters = find_message_parameters([tree])
    parameters = dict(package_message_parameters())
    for function in functions:
        if function.name.startswith("_"):
            parameters[function.name] = local_parameters.get(function.name, set())
    return parameters


def plain_string_variables_around(call: ast.Call, functions: Sequence[ast.FunctionDef]) -> set[str]:
    """Return the plain string variables of the innermost function that contains the call."""
    enclosing = [function for function in functions if function.lineno <= call.lineno <= (function.end_lineno or 0)]
    return plain_string_variables(enclosing[-1]) if enclosing else set()


def message_arguments(node: ast.Call, positions: set[int]) -> Iterator[ast.expr]:
    """Yield the arguments of a call that must be Messages: those at `positions`, and certain keyword arguments."""
    if creates_message(node):
        return  # its arguments are a key and the placeholders' values, which may be plain strings
    for position in positions:
        if len(node.args) > position:
            yield node.args[position]
    for keyword in node.keywords:
        is_scenario_title = function_name(node) == "scenario" and keyword.arg == "title"
        if keyword.arg in MESSAGE_KEYWORDS or is_scenario_title:
            yield keyword.value


def key_problems(node: ast.Call) -> Iterator[str]:
    """Yield a problem if the call's key is not a literal, or its placeholders don't match its arguments."""
    key = node.args[0] if node.args else None
    if not (isinstance(key, ast.Constant) and isinstance(key.value, str)):
        yield f"the key is no literal: {ast.unparse(node)}"
        return
    argument_names = {keyword.arg for keyword in node.keywords}
    if argument_names != placeholders(key.value):
        yield f"placeholders {sorted(placeholders(key.value))}, arguments {sorted(map(str, argument_names))}"


def find_key_violations_in_examples(blocks):
    """Return the violations in blocks of example code, which may have doctest prompts."""
    problems = []
    for block in blocks:
        is_doctest = ">>>" in block
        code = DOCTEST_PROMPT.sub(r"\g<indent>", block) if is_doctest else block
        problems += find_key_violations(textwrap.dedent(code), "example")
    # A user's scenario may have a plain title, which is then not translated.
    return [each for each in problems if ": scenario takes" not in each]


class TestSources:
    def test_every_sentence_has_a_literal_key(self) -> None:
        assert SOURCES
        problems = []
        for path in SOURCES:
            problems += find_key_violations(path.read_text(encoding="utf-8"), str(path.relative_to(ROOT)))
        assert problems == []

    def test_examples_in_pages_have_keys(self) -> None:
        """A user who copied an example with a plain string in place of a Message would get a TypeError."""
        assert violations(PAGES, lambda page: find_key_violations_in_examples(PYTHON_BLOCK.findall(page))) == {}

    def test_examples_in_docstrings_have_keys(self) -> None:
        def check_docstring_examples(source):
            examples = []
            for block in DOCSTRING_EXAMPLE.findall(source):
                within_docstring, _, _ = block.partition('"""')
                examples.append(FENCE.sub("", within_docstring))
            return find_key_violations_in_examples(examples)

        assert violations([*SOURCES, *FORWARDING_MODULES], check_docstring_examples) == {}

    def test_mypy_strictly_checks_all_sources(self) -> None:
        """Only mypy can tell whether a variable is a Message."""
        mypy_settings = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["tool"]["mypy"]
        assert {"harness", "scenarios"} <= set(mypy_settings["files"])
        assert mypy_settings["strict"]

    @pytest.mark.parametrize(
        "bad_code",
        [
            'NotYet(f"{name} is down")',
            'NotYet("down")',
            'cluster.wait(f"{name} leads", condition, seconds=3)',
            'cluster.wait("a" + name, condition, seconds=3)',
            'LabBroken("{} is gone".format(name))',
            'UsageProblem("%s is gone" % name)',
            'machine.run("true", why=f"is {name} there?")',
            'expect(("D1",), message("x"), holds=True, observed=f"{name} is there")',
            'expect(("D1",), message("x"), holds=True, observed="; ".join(names))',
            'expect(("D1",), message("x"), holds=True, observed=str(problem))',
            'expect(("D1",), message("x"), holds=True, observed=message("y") if name else "nothing")',
            "def f(name: str) -> None:\n    cluster.wait(name, condition, seconds=3)",
            'def f() -> None:\n    text = f"{name} leads"\n    cluster.wait(text, condition, seconds=3)',
            'def _show(text: Message) -> None: ...\n_show("plain")',
            'phase(f"kill {name}")',
            'phase("kill {name}")',
            'phase("kill {name}", machine=name)',
            'message(f"kill {name}")',
            "message(text)",
            "step(text)",
            'raise ConditionNotMet(f"{a}: {b}")',
            'raise StepFailed(f"{a}: {b}")',
            'raise steps.UserMustAct("do it yourself")',
            'raise ReportError(f"{a} is missing")',
            'raise ClientFailed(command, f"no answer within {timeout} s")',
            'steps.step(f"install {name}")',
            'CopyFinding("manager1", CopyKind.STALE, f"{number} files")',
            'scenario(id="x", title="A title that nobody can translate")',
        ],
    )
    def test_plain_text_or_bad_key_is_detected(self, bad_code: str) -> None:
        (violation,) = find_key_violations(bad_code, "planted.py")
        assert violation.startswith("planted.py:")

    @pytest.mark.parametrize(
        "good_code",
        [
            'NotYet(message("{name} is down", name=name))',
            "NotYet(view.describe())",
            'phase("form the swarm")',
            'phase("kill {machines}", machines=lost)',
            "def f(what: Message) -> None:\n    cluster.wait(what, condition, seconds=3)",
        ],
    )
    def test_valid_message_is_accepted(self, good_code: str) -> None:
        assert find_key_violations(good_code, "planted.py") == []


class TestCatalogue:
    def test_every_key_is_extracted(self) -> None:
        """`keys_of` builds the catalogue. This test finds the keys independently."""
        literals = set()
        for path in SOURCES:
            for node in walk(parse(path.read_text(encoding="utf-8"))):
                match node:
                    case ast.Call(args=[ast.Constant(value=key), *_]) if function_name(node) in MESSAGE_FUNCTIONS:
                        literals.add(key)
        assert literals == keys_of(SOURCES)
        assert len(keys_of(SOURCES)) > 400

    def test_no_key_is_extracted_where_there_is_none(self, tmp_path: Path) -> None:
        path = tmp_path / "planted.py"
        path.write_text(
            'message(f"kill {name}")\nmessage(text)\nother("not a key")\nmessage("a key")\n', encoding="utf-8"
        )
        assert keys_of([path]) == {"a key"}


def messages_in(message: Message) -> Iterator[Message]:
    """Yield the message and all messages nested in its arguments."""
    yield message
    for value in message.args.values():
        items = value if isinstance(value, tuple) else (value,)
        for item in items:
            if isinstance(item, Message):
                yield from messages_in(item)


@pytest.fixture
def events(monkeypatch: pytest.MonkeyPatch) -> list[Event]:
    monkeypatch.setattr(trace, "TRACE", trace.Trace())
    emitted: list[Event] = []
    trace.TRACE.subscribe(emitted.append)
    return emitted


class TestEvents:
    def test_simulated_run_uses_only_catalogue_keys(self, events: list[Event]) -> None:
        names = ("manager1", "manager2", "manager3")
        planned = [Action(ActionKind.BACK_UP, names), Action(ActionKind.DEPLOY), Action(ActionKind.RESTORE, names[:2])]
        run_sequence(plan_steps(planned, names), SimulatedSubject(names, random.Random(1)), predict)
        keys = {message.key for event in events for message in messages_in(event.message)}
        assert len(events) > 10
        assert keys - keys_of(SOURCES) == set()

    def test_f_string_key_is_not_in_the_catalogue(self, events: list[Event]) -> None:
        name = "manager1"
        with trace.phase(f"kill {name}"):
            pass
        assert events[0].message.key not in keys_of(SOURCES)

    @pytest.mark.parametrize("field", ["expected", "observed"])
    def test_event_rejects_plain_text(self, field: str) -> None:
        fields = {"expected": message("x"), "observed": message("y")} | {field: "plain"}
        with pytest.raises(TypeError, match="a plain text has no key"):
            VerdictGiven(at=0, step=0, claims=(), outcome=Outcome.HELD, **fields)  # type: ignore[arg-type]

    def test_error_rejects_plain_text(self) -> None:
        with pytest.raises(TypeError, match="a plain text has no key"):
            raise LabBroken("manager1 is gone")  # type: ignore[arg-type]
