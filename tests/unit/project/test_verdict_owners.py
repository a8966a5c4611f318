"""Only a judge chooses a verdict. The commands' entry points and the reports may read one, and pass it on."""

import ast
from collections.abc import Iterator

import pytest

from product.checkout import ROOT

INTERNAL = ROOT / "harness/swarmdrill/_internal"
VERDICT_TYPES = {"DrillVerdict", "BackupVerdict", "Decision"}
WEIGHINGS = {"weigh", "derive_verdict"}
READERS = ("cli", "pytestplugin", "reports", "explain", "commands/certify/certificate", "commands/upgrade/report")
# In these, a failing exit status is a verdict too.
COMMANDS = ("cli/certify", "cli/upgrade", "cli/verify", "pytestplugin/jobs", *READERS[-2:])
FAILING_STATUSES = {"ExitStatus.FAILED", "ExitStatus.LAB_BROKE"}
# These commands check signed files or compare two backups, and test no procedure.
OTHER_COMMANDS = {"cli/certify/certificates.py", "cli/certify/verify_certificate.py", "cli/verify/diff.py"}


def find_choices(source: str, *, includes_statuses: bool = True) -> Iterator[str]:
    """Yield each verdict that is used as a value, and not only compared or looked up, and each call of a weighing."""
    tree = ast.parse(source)
    only_read: set[ast.AST] = set()
    for node in ast.walk(tree):
        if isinstance(node, ast.Compare | ast.MatchValue):
            only_read.update(ast.walk(node))
        elif isinstance(node, ast.Dict):
            only_read.update(key for key in node.keys if key)
        elif isinstance(node, ast.Subscript):
            only_read.add(node.slice)
    for node in ast.walk(tree):
        if isinstance(node, ast.Attribute) and node not in only_read:
            name = ast.unparse(node)
            if name.partition(".")[0] in VERDICT_TYPES or (includes_statuses and name in FAILING_STATUSES):
                yield f"{node.lineno}: {name}"
        elif isinstance(node, ast.Call) and ast.unparse(node.func).rpartition(".")[2] in WEIGHINGS:
            yield f"{node.lineno}: {ast.unparse(node.func)}"


@pytest.mark.parametrize("package", READERS)
def test_package_chooses_no_verdict(package: str) -> None:
    files = sorted((INTERNAL / package).rglob("*.py"))
    choices = []
    for file in files:
        name = str(file.relative_to(INTERNAL))
        includes_statuses = name.startswith(COMMANDS) and name not in OTHER_COMMANDS
        found = find_choices(file.read_text(encoding="utf-8"), includes_statuses=includes_statuses)
        choices += (f"{name}:{choice}" for choice in found)
    assert files
    assert choices == [], "record the evidence, and let the command's judge decide (docs/architecture.md)"


@pytest.mark.parametrize(
    "source",
    [
        "replace(outcome, verdict=DrillVerdict.UNKNOWN)",
        "verdict = BackupVerdict.GOOD if status is ExitStatus.GOOD else old",
        "verdicts.append(Decision.NO_GO)",
        "replace(result, status=ExitStatus.FAILED)",
        "weighing.weigh(findings).verdict",
    ],
)
def test_choice_is_found(source: str) -> None:
    assert len([*find_choices(source)]) == 1


@pytest.mark.parametrize(
    "source",
    [
        "has_failed = verdict not in (DrillVerdict.RESTORES, DrillVerdict.UNKNOWN)",
        "LABELS = {Decision.GO: 'GO'}; LABELS[Decision.GO]",
        "replace(report, verdict=judgement.verdict).verdict.exit_status",
    ],
)
def test_reading_is_allowed(source: str) -> None:
    assert [*find_choices(source)] == []
