"""Runs sample scenarios in a pytest subprocess, without a cluster, to test the plugin and its reports."""

import json
import os
import re
import shutil
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import jsonschema

from fakes import QUICK_SESSION
from fakes.fork_server import run_python
from fakes.programs import script
from swarmdrill._internal.reports.results.records import SCHEMA_FILE

HERE = Path(__file__).parent / "drilled"


@dataclass(frozen=True)
class Session:
    """A finished pytest run: its exit status, output and reports directory."""

    status: int
    text: str
    reports: Path

    def stored_runs(self) -> list[dict[str, Any]]:
        """Return all stored results in the reports directory, after validating them against the schema."""
        schema = json.loads(SCHEMA_FILE.read_text(encoding="utf-8"))
        runs = [json.loads(path.read_text(encoding="utf-8")) for path in sorted(self.reports.glob("results/*"))]
        for document in runs:
            jsonschema.validate(document, schema, format_checker=jsonschema.FormatChecker())
        return runs

    def scenarios(self) -> dict[tuple[str, int | None], dict[str, Any]]:
        """Return the records of the only stored result, by scenario name and trial."""
        (document,) = self.stored_runs()
        return {(each["name"], each["trial"]): each for each in document["scenarios"]}

    def allure_results(self) -> list[dict[str, Any]]:
        return [json.loads(path.read_text()) for path in self.reports.glob("allure-results/*-result.json")]


def drill(directory: Path, *arguments: str, **environment: str) -> Session:
    """Run the scenarios of `drilled` in `directory`, with these pytest arguments."""
    return drill_with_launcher(("-m", "pytest"), directory, *arguments, **environment)


def drill_with_launcher(program: tuple[str, ...], directory: Path, *arguments: str, **environment: str) -> Session:
    """Like `drill`, with `program` as the Python arguments that start pytest."""
    shutil.copy(HERE / "hooks.py", directory / "conftest.py")
    shutil.copy(HERE / "scenarios.py", directory / "test_it.py")
    inherited = {k: v for k, v in os.environ.items() if not k.startswith(("PYTEST_", "SWARMDRILL_", "GITHUB_"))}
    reports, programs = directory / "reports", directory / "bin"
    programs.mkdir(exist_ok=True)
    # python-vagrant complains when it is imported on a host without Vagrant.
    script(programs / "vagrant", "exit 1")
    done = run_python(
        [
            *(*program, "-c", os.devnull, "--rootdir", str(directory), "-p", "no:cacheprovider"),
            *(f"--reports-dir={reports}", "test_it.py", *arguments),
        ],
        cwd=directory,
        env={
            **inherited,
            **QUICK_SESSION,
            **{"PATH": str(programs), "COLUMNS": "160"},
            **environment,
        },
    )
    return Session(done.returncode, done.stdout, reports)


def collected_test_names(session: Session) -> list[str]:
    return re.findall(r"^test_it\.py::(\S.*)$", session.text, re.MULTILINE)
