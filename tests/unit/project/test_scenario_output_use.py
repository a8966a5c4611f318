"""A lint rule: scenarios pass command output to the report unchanged, and never inspect it.

Output is an attribute such as `reply.stdout`, or a call that turns data into text, such as `str(problem)`. The rule
finds each such expression in a scenario's syntax tree, and looks at the enclosing expression that consumes it.
`parents` maps each syntax node to the node that contains it. The last two tests have examples of bad and good code.
"""

import ast
from collections.abc import Mapping

import pytest

from fakes import ROOT
from fakes.lint import violations

SCENARIOS = sorted((ROOT / "scenarios").rglob("*.py"))
# Attributes that hold the output of Docker or a machine.
OUTPUT_ATTRIBUTES = {"stdout", "stderr", "text", "error", "exit_status"}
# Functions that put output into the report.
REPORTING_FUNCTIONS = {"message", "quoted", "message_from_error", "observe", "join_messages", "trial"}


def find_output_inspections(source: str) -> list[str]:
    """Return each place where output is assigned, compared, counted, matched or parsed, with its line number."""
    tree = ast.parse(source)
    parents = {child: parent for parent in ast.walk(tree) for child in ast.iter_child_nodes(parent)}
    return [
        f"{node.lineno}: {ast.unparse(parents[node])}"
        for node in ast.walk(tree)
        if isinstance(node, ast.expr) and is_output(node) and not is_allowed_use(node, parents)
    ]


def function_name(node: ast.Call) -> str:
    """Return the called function's name, without its module or object."""
    return node.func.attr if isinstance(node.func, ast.Attribute) else getattr(node.func, "id", "")


def is_converted_text_reported(node: ast.AST, parents: Mapping[ast.AST, ast.AST]) -> bool:
    """Whether the text from a call such as `state.describe()` goes to the report, by a looser rule than for attributes.

    These places are assumed to lead to the report: any keyword argument, a lambda's result, and an item of a list or an
    argument of `append`, since scenarios collect their observations in lists. A reporting function also counts.
    """
    # Skip the enclosing expressions that only hand the value on.
    parent = parents[node]
    while isinstance(parent, ast.IfExp | ast.GeneratorExp | ast.Tuple):
        node, parent = parent, parents[parent]
    if isinstance(parent, ast.Call):
        is_argument = node is not parent.func
        return is_argument and function_name(parent) in REPORTING_FUNCTIONS | {"append"}
    return isinstance(parent, ast.keyword | ast.List | ast.ListComp | ast.Lambda)


def is_allowed_use(node: ast.AST, parents: Mapping[ast.AST, ast.AST]) -> bool:
    """Whether output goes straight to the report, or only its structured data is used: `refusal.error.findings`."""
    if isinstance(node, ast.Call) and is_converted_text_reported(node, parents):
        return True
    # Skip the enclosing expressions that only hand the value on.
    parent = parents[node]
    while isinstance(parent, ast.keyword | ast.IfExp | ast.GeneratorExp | ast.ListComp | ast.List | ast.Tuple):
        if isinstance(parent, ast.IfExp) and node is parent.test:
            return False  # the output is used as a condition
        node, parent = parent, parents[parent]
    if isinstance(parent, ast.Attribute):
        return parent.attr not in OUTPUT_ATTRIBUTES  # `refusal.error.findings`, but not `refusal.error.text`
    if not isinstance(parent, ast.Call):
        return False
    is_argument = node is not parent.func
    return is_argument and function_name(parent) in REPORTING_FUNCTIONS


def is_output(node: ast.expr) -> bool:
    """Whether the expression is output, or turns data into text: `str(problem)`, `state.describe()`."""
    if isinstance(node, ast.Attribute):
        return node.attr in OUTPUT_ATTRIBUTES
    if not isinstance(node, ast.Call):
        return False
    builtin_name = node.func.id if isinstance(node.func, ast.Name) else ""
    if builtin_name == "str":
        return not is_enum_member(node.args[0])
    return builtin_name in ("repr", "format") or function_name(node) == "describe"


def is_enum_member(node: ast.expr) -> bool:
    """Whether the expression names an enum member, such as `ManagerState.NEWEST`."""
    return isinstance(node, ast.Attribute) and node.attr.isupper()


def test_scenarios_only_pass_output_to_the_report() -> None:
    assert violations(SCENARIOS, find_output_inspections) == {}


@pytest.mark.parametrize(
    "bad_code",
    [
        "name in state.describe()",
        "word in found.error",
        'reply.text == "4789"',
        "reply.exit_status == 1",
        "reply.text[12:]",
        '"No space left" in str(refusal)',
        "text = reply.text",
        'text = reply.text\ntext == "x"',
        "text = reply.stdout\nlen(text)",
        "len(reply.text)",
        "sorted(reply.stdout)",
        "for sign in reply.text:\n    pass",
        'x = f"{reply.text}"',
        'match reply.text:\n    case "4789":\n        pass',
        "reply.text < other",
        "not reply.stderr",
        "words = state.describe()",
    ],
)
def test_inspecting_output_is_detected(bad_code: str) -> None:
    assert find_output_inspections(bad_code)


@pytest.mark.parametrize(
    "good_code",
    [
        "observe(message('x'), reply.text)",
        'message("{x}", x=message("told") if told.done else told.text)',
        "join_messages(view.describe() for view in views)",
        "problem = refusal.error.findings",
        "shown == str(Holds.NEWEST)",
    ],
)
def test_reporting_output_is_accepted(good_code: str) -> None:
    assert find_output_inspections(good_code) == []
