"""Write Allure's session files: the environment, the CI executor, and the failure categories.

Only the controller writes them, when the session ends; pytest-xdist workers do not. The categories are also written at
the start, because they mark the directory as swarmdrill's (`reports.owned_files`).
"""

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from swarmdrill._internal.base.errors import ClaimRefuted, ClaimUnexpectedlyHeld, ConditionNotMet, LabBroken, NotProven
from swarmdrill._internal.base.settings import Settings, process_environment

# It loads only on POSIX systems.
lazy from swarmdrill._internal.base.directories import write_atomically

_ANY_TEXT = r"[\s\S]*"  # unlike `.*`, it matches newlines too


@dataclass(frozen=True)
class Category:
    """A failure category: the results that have `status` and raised one of `errors`."""

    name: str
    status: str  # "failed" or "broken"
    errors: tuple[type[BaseException], ...] = ()  # if empty, matches what no other category with this status does


CATEGORIES = (
    # A plain assertion in a scenario is a failed claim too (swarmdrill._internal.base.trace.step_status_for_error).
    Category("Claim refuted", "failed", (ClaimRefuted, AssertionError)),
    Category("Claim held unexpectedly", "failed", (ClaimUnexpectedlyHeld,)),
    Category("Outcome unknown", "failed", (ConditionNotMet,)),
    Category("Not proven", "broken", (NotProven,)),
    Category("Lab broken", "broken", (LabBroken,)),  # includes its subclasses, such as MachineErrors
    # pytest.fail, a time-out, an expected failure that passed: without this, Allure says "Product errors".
    Category("Other failure", "failed"),
    Category("Error in the scenario or the harness", "broken"),
)


def build_categories(table: tuple[Category, ...] = CATEGORIES) -> list[dict[str, Any]]:
    """Return the categories for Allure 2's `categories.json` and for Allure 3's configuration.

    Allure 3 ignores `categories.json` but accepts the same keys in its configuration (@allurereport/core-api 3.18,
    categories.js), where the first match wins. Allure 2 puts a result into every matching category and matches the
    whole message. So the expressions are anchored, mutually exclusive, and equivalent in Java and JavaScript. A message
    starts with the exception's qualified name (pytest's `ExceptionInfo.exconly`).
    """
    categories = []
    for category in table:
        if category.errors:
            expression = f"^{_error_pattern(category.errors)}{_ANY_TEXT}"
        else:
            other_errors = [error for other in table if other.status == category.status for error in other.errors]
            expression = f"^(?!{_error_pattern(other_errors)}){_ANY_TEXT}"
        categories.append({"name": category.name, "matchedStatuses": [category.status], "messageRegex": expression})
    return categories


def _error_pattern(errors: Iterable[type[BaseException]]) -> str:
    """Return a regex for any of the errors' names, followed by a colon, white space or the end."""
    names = "|".join(re.escape(name) for error in errors for name in sorted(set(_qualified_names(error))))
    return rf"(?:{names})(?::|\s|$)"


def _qualified_names(error: type[BaseException]) -> Iterator[str]:
    """Yield the names of an exception class and of the project's subclasses of it, as a traceback prints them."""
    yield error.__qualname__ if error.__module__ == "builtins" else f"{error.__module__}.{error.__qualname__}"
    if error is not AssertionError:  # only the project's own errors are expanded to their subclasses
        for derived in error.__subclasses__():
            if derived is not NotProven:  # it has its own category
                yield from _qualified_names(derived)


def detect_executor(environ: Mapping[str, str]) -> dict[str, Any]:
    """Return the content of Allure's `executor.json`: GitHub Actions or GitLab CI if detected, otherwise "local"."""
    executor: dict[str, Any]
    if environ.get("GITHUB_ACTIONS"):
        executor = {"name": "GitHub Actions", "type": "github"}
        job_name, run_number = environ.get("GITHUB_WORKFLOW", ""), environ.get("GITHUB_RUN_NUMBER", "")
        server, repository = environ.get("GITHUB_SERVER_URL", ""), environ.get("GITHUB_REPOSITORY", "")
        url = f"{server}/{repository}/actions/runs/{environ.get('GITHUB_RUN_ID', '')}" if server else ""
    elif environ.get("GITLAB_CI"):
        executor = {"name": "GitLab CI", "type": "gitlab"}
        job_name, run_number = environ.get("CI_JOB_NAME", ""), environ.get("CI_PIPELINE_IID", "")
        url = environ.get("CI_JOB_URL", "")
    else:
        return {"name": "local", "type": "local"}
    if job_name or run_number:
        executor["buildName"] = f"{job_name} #{run_number}".strip() if run_number else job_name
    if run_number.isdigit():
        executor["buildOrder"] = int(run_number)
    if url:
        executor["buildUrl"] = url
    return executor


def write_session(results: Path, environment: Mapping[str, str], ci_variables: Mapping[str, str] | None = None) -> None:
    """Write `environment.properties`, `executor.json` and `categories.json` into the results directory.

    `environment` has the values that the report shows (engine, provider, managers). `ci_variables` has the CI's
    variables and defaults to those of this process.
    """
    mark_results_dir(results)
    lines = [f"{_escape_property(key, is_key=True)}={_escape_property(value)}" for key, value in environment.items()]
    (results / "environment.properties").write_text("".join(f"{line}\n" for line in lines), encoding="latin-1")
    executor = detect_executor(process_environment() if ci_variables is None else ci_variables)
    _write_json(results / "executor.json", executor)


def mark_results_dir(results: Path) -> None:
    """Create the results directory and write `categories.json`, which marks it as swarmdrill's."""
    results.mkdir(parents=True, exist_ok=True)
    _write_json(results / "categories.json", build_categories())


def _escape_property(text: str, *, is_key: bool = False) -> str:
    """Escape text for java.util.Properties, writing non-ASCII characters as UTF-16 escapes."""
    text = text.replace("\\", "\\\\").replace("\n", "\\n").replace("\r", "\\r")
    # Readers end a key at a separator or blank, and skip blanks before a value.
    text = re.sub(r"[ \t=:#!]" if is_key else r"^[ \t]", r"\\\g<0>", text)
    utf16 = text.encode("utf-16-be", errors="surrogatepass")
    code_units = (int.from_bytes(utf16[at : at + 2], "big") for at in range(0, len(utf16), 2))
    return "".join(chr(code) if code < 0x7F else f"\\u{code:04x}" for code in code_units)


def _write_json(path: Path, value: Any) -> None:
    # If a full disk cut the categories, later runs would refuse the directory as another program's.
    write_atomically(path, json.dumps(value, indent=2, ensure_ascii=False) + "\n")


def results_dir(settings: Settings) -> Path:
    return settings.reports_dir / "allure-results"
