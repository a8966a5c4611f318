"""A lint rule: scenarios pass command output to the report unchanged, and never inspect it.

A scenario is a test under scenarios/ that runs on a lab. It must decide on structured data, not on Docker's wording.

The rule looks for two kinds of output in a scenario's syntax tree:

- raw output: an attribute such as `reply.stdout`;
- converted text: a call that turns data into text, such as `str(problem)` or `state.describe()`.

For each, it finds the consumer, which is the enclosing expression that uses the value. In `len(reply.stdout)`, the
consumer is the call of `len`, which is not allowed. The last two tests have examples of bad and good code.
"""

import ast
from collections.abc import Mapping
from typing import TypeGuard

import pytest

from fakes import ROOT
from fakes.lint import violations

SCENARIOS = sorted((ROOT / "scenarios").rglob("*.py"))
# Attributes that hold the output of Docker or a machine.
OUTPUT_ATTRIBUTES = {"stdout", "stderr", "text", "error", "exit_status"}
# Functions that put output into the report.
REPORTING_FUNCTIONS = {"message", "quoted", "message_from_error", "observe", "join_messages", "trial"}
# Syntax that only hands a value on, so that the consumer is further out.
PASSES_OUTPUT_ON = ast.IfExp | ast.GeneratorExp | ast.Tuple | ast.keyword | ast.List | ast.ListComp
PASSES_CONVERTED_TEXT_ON = ast.IfExp | ast.GeneratorExp | ast.Tuple
# Scenarios collect converted text for the report in keyword arguments, lists and lambdas.
COLLECTS_CONVERTED_TEXT = ast.keyword | ast.List | ast.ListComp | ast.Lambda

Parents = Mapping[ast.AST, ast.AST]  # for each syntax node, the node that contains it


def find_output_inspections(source: str) -> list[str]:
    """Return each place where output is assigned, compared, counted, matched or parsed, with its line number."""
    tree = ast.parse(source)
    parents = {child: parent for parent in ast.walk(tree) for child in ast.iter_child_nodes(parent)}
    inspections = []
    for node in ast.walk(tree):
        if is_raw_output(node):
            is_allowed = is_reported_or_read_as_data(node, parents)
        elif is_converted_text(node):
            is_allowed = is_reported_or_read_as_data(node, parents) or is_collected_for_report(node, parents)
        else:
            continue
        if not is_allowed:
            inspections.append(f"{node.lineno}: {ast.unparse(parents[node])}")
    return inspections


def is_raw_output(node: ast.AST) -> TypeGuard[ast.Attribute]:
    return isinstance(node, ast.Attribute) and node.attr in OUTPUT_ATTRIBUTES


def is_converted_text(node: ast.AST) -> TypeGuard[ast.Call]:
    if not isinstance(node, ast.Call):
        return False
    builtin_name = node.func.id if isinstance(node.func, ast.Name) else ""
    if builtin_name == "str":
        return not is_enum_member(node.args[0])  # the text of an enum member is a constant
    return builtin_name in ("repr", "format") or function_name(node) == "describe"


def is_reported_or_read_as_data(output: ast.AST, parents: Parents) -> bool:
    """Return whether the consumer is a reporting function, or only reads structured data from the output."""
    # Walk outwards to the consumer. `value` is always the consumer's direct child that contains the output.
    value, consumer = output, parents[output]
    while isinstance(consumer, PASSES_OUTPUT_ON):
        if isinstance(consumer, ast.IfExp) and value is consumer.test:
            return False  # `a if reply.text else b` inspects the output
        value, consumer = consumer, parents[consumer]
    if isinstance(consumer, ast.Attribute):
        return not is_raw_output(consumer)  # allows `refusal.error.findings`, but not `refusal.error.text`
    return is_argument_of(value, consumer, REPORTING_FUNCTIONS)


def is_collected_for_report(converted_text: ast.AST, parents: Parents) -> bool:
    """Return whether the text is reported, or stored in a place that is assumed to lead to the report."""
    value, consumer = converted_text, parents[converted_text]
    while isinstance(consumer, PASSES_CONVERTED_TEXT_ON):
        value, consumer = consumer, parents[consumer]
    if isinstance(consumer, COLLECTS_CONVERTED_TEXT):
        return True
    return is_argument_of(value, consumer, REPORTING_FUNCTIONS | {"append"})


def is_argument_of(value: ast.AST, consumer: ast.AST, function_names: set[str]) -> bool:
    """Return whether `consumer` calls one of the named functions with `value` as an argument."""
    return isinstance(consumer, ast.Call) and value is not consumer.func and function_name(consumer) in function_names


def function_name(node: ast.Call) -> str:
    """Return the called function's name, without its module or object."""
    return node.func.attr if isinstance(node.func, ast.Attribute) else getattr(node.func, "id", "")


def is_enum_member(node: ast.expr) -> bool:
    """Return whether the expression names an enum member, such as `ManagerState.NEWEST`."""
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
