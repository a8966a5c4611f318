"""A drill's Python procedure is loaded from a file or an entry point, or rejected with its line in drill.yaml."""

from pathlib import Path

import pytest

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.procedures.loading import load_procedure
from swarmdrill._internal.request.drill_file import LoadedDrill, read_drill
from swarmdrill._internal.request.python_procedure import (
    load_python_procedure,
    procedure_source_files,
    required_capabilities,
)

PROCEDURE_SOURCE = "class Ours:\n    needs = ['snapshots']\n    backup = restore = print\n"


def load_drill_with_procedure(directory: Path, procedure: str, code: str = PROCEDURE_SOURCE) -> LoadedDrill:
    """Write a drill.yaml that names `procedure`, and `code` as ours.py, into `directory`. Load the drill."""
    (directory / "compose.yaml").write_text("services: {}\n", encoding="utf-8")
    (directory / "ours.py").write_text(code, encoding="utf-8")
    (directory / "drill.yaml").write_text(
        f"version: 1\nstack: compose.yaml\nprocedure: {procedure}\n", encoding="utf-8"
    )
    return read_drill(directory / "drill.yaml")


@pytest.mark.parametrize(
    ("procedure", "class_name", "needs"),
    [("ours.py:Ours", "Ours", ("snapshots",)), ("document", "DocumentProcedure", ())],
    ids=["from a file", "built in"],
)
def test_procedure_class_is_instantiated(
    tmp_path: Path, procedure: str, class_name: str, needs: tuple[str, ...]
) -> None:
    procedure_object = load_python_procedure(load_drill_with_procedure(tmp_path, procedure), load_procedure)
    assert type(procedure_object).__name__ == class_name
    assert required_capabilities(procedure_object) == needs


@pytest.mark.parametrize(
    ("procedure", "code", "why"),
    [
        ("theirs.py:Ours", PROCEDURE_SOURCE, "there is no Python file"),
        ("compose.yaml:Ours", PROCEDURE_SOURCE, "there is no Python file"),
        ("ours.py:Theirs", PROCEDURE_SOURCE, "has no attribute 'Theirs'"),
        ("ours.py:Ours", "class Ours", "SyntaxError"),
        ("ours.py:Ours", "raise SystemExit(0)", "SystemExit"),
        ("ours.py:Ours", "class Ours:\n    backup = print", "needs the methods"),
        ("nobodys", PROCEDURE_SOURCE, "nobodys not found"),
    ],
    ids=[
        "missing file",
        "not Python",
        "missing class",
        "syntax error",
        "exits on import",
        "no restore",
        "unknown name",
    ],
)
def test_invalid_procedure_error_cites_the_drill_yaml_line(tmp_path: Path, procedure: str, code: str, why: str) -> None:
    """`procedure:` is on line 3 of drill.yaml."""
    with pytest.raises(UsageProblem, match=rf"drill\.yaml.*3.*{why}"):
        load_python_procedure(load_drill_with_procedure(tmp_path, procedure, code), load_procedure)


def test_source_files_include_both_the_reexporting_and_the_defining_file(tmp_path: Path) -> None:
    def source_files(drill: LoadedDrill) -> dict[str, Path]:
        return dict(procedure_source_files(drill, load_python_procedure(drill, load_procedure)))

    assert source_files(load_drill_with_procedure(tmp_path, "ours.py:Ours")) == {"ours.py:Ours": tmp_path / "ours.py"}
    reexport = "from swarmdrill._internal.procedures.cold_backup import DocumentProcedure as Ours"
    sources = source_files(load_drill_with_procedure(tmp_path, "ours.py:Ours", reexport))
    assert [each.name for each in sources.values()] == ["ours.py", "cold_backup.py"]
