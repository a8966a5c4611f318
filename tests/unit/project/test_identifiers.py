"""No code recognises a finding or a phase by a copy of its text, which a rewording would silently leave behind."""

import ast

import pytest

from fakes import ROOT
from fakes.lint import parse, violations, walk
from fakes.reporting.translation_keys import keys_of
from swarmdrill._internal.base.phases import Milestone
from swarmdrill._internal.base.wording import current_wording
from swarmdrill._internal.training.demo import page_builder

SOURCES = sorted((ROOT / "harness/swarmdrill/_internal").rglob("*.py"))


@pytest.fixture(scope="module")
def keys():
    return keys_of([*SOURCES, *(ROOT / "scenarios").rglob("*.py")])


def find_copies(source, keys):
    """Return the literals that repeat a message's template or a phase's name, other than as a call's first argument."""
    nodes = list(walk(parse(source)))
    first_arguments = {node.args[0] for node in nodes if isinstance(node, ast.Call) and node.args}
    literals = [node.value for node in nodes if isinstance(node, ast.Constant) and node not in first_arguments]
    sentences = [each for each in literals if each in keys and " " in each]
    return [each for each in sentences if "{" in each or each in list(Milestone)]


def test_no_source_repeats_a_template_or_a_phase_name(keys):
    assert violations(SOURCES, lambda source: find_copies(source, keys)) == {}


@pytest.mark.parametrize(
    ("source", "copies"),
    [
        ('span.what == "services run"', ["services run"]),
        ('KEYS = ("{path} is missing",)', ["{path} is missing"]),
        ('message("{path} is missing", path=path)', []),
        ('"not found" in reply.text', []),
    ],
)
def test_copy_is_detected(keys, source, copies):
    assert find_copies(source, keys) == copies


def test_phases_keep_their_stored_names():
    assert list(Milestone) == ["leader", "nodes ready", "services run", "users served", "discovery whole", "served"]


def test_each_check_that_the_demo_hides_exists(keys):
    """The demo replays stored recordings, which have only the checks' text."""
    texts = [current_wording(key) for key in keys]
    prefixes = page_builder._CONSISTENCY_CHECK_PREFIXES
    assert [prefix for prefix in prefixes if not any(text.startswith(prefix) for text in texts)] == []
