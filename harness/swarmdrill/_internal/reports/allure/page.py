"""Generate the single-file HTML report with Allure's generator."""

import json
import re
import shutil
import tempfile
from pathlib import Path
from typing import Any

from swarmdrill._internal.base import locations, programs
from swarmdrill._internal.base.errors import SwarmdrillError
from swarmdrill._internal.base.languages import current_language
from swarmdrill._internal.base.messages import Message, message, quoted
from swarmdrill._internal.base.settings import suggest_command
from swarmdrill._internal.reports.allure import conclusions
from swarmdrill._internal.reports.allure.preloaded_generator import GENERATOR_ARGUMENTS, PreloadedGenerator
from swarmdrill._internal.reports.allure.session import build_categories

# Relative to the state directory, where `swarmdrill setup` installs it.
GENERATOR = Path("allure", "node_modules", ".bin", "allure")
TIMEOUT_SECONDS = 120.0 * programs.HOST_TIMEOUT_SCALE
# The title and the description say the same, and these would push the steps off the first screen.
_REPEATED_LABELS = ("epic", "feature", "parentSuite")  # Allure needs "suite" and "severity" for its tree and badge

# The generator adds Google Analytics to every report (@allurereport/plugin-awesome 3.34, generators.js,
# `analyticsEnable: true`). It is removed because reports are private and are opened on closed networks.
_ANALYTICS = re.compile(
    r"<script async src=\"https://www\.googletagmanager\.com/[^>]*></script>\s*<script>.*?</script>", re.DOTALL
)
# Allure has no setting for the order of a result's sections. This puts the description, which has the recovery chart,
# beneath the title, and the parameters and labels (the sections that begin with a button) beneath the steps.
_SECTION_ORDER = """<style>
div:has(> [data-testid="test-result-description"]) {
  display: flex;
  flex-direction: column;
  & > * { flex-shrink: 0; }
  & > :first-child, & > [data-testid="test-result-description"] { order: -1; }
  & > :has(> button:first-child) { order: 1; }
}
</style>"""


class ReportError(SwarmdrillError):
    """The HTML report could not be generated. The message says where the raw results are."""


def preload_generator() -> PreloadedGenerator | None:
    """Start a generator for a later `generate`. Return None if it is not installed, which `generate` reports."""
    generator = locations.tool_path(str(GENERATOR))
    try:
        return PreloadedGenerator(generator) if generator.exists() else None
    except OSError:
        return None


def generate(
    results: Path,
    out: Path,
    history: Path | None,
    *,
    generator: Path | None = None,
    timeout_seconds: float = TIMEOUT_SECONDS,
    preloaded: PreloadedGenerator | None = None,
) -> Path:
    """Generate `index.html` in `out` from allure-pytest's `results`, and return its path.

    The generator reads earlier runs from the `history` file and appends this one; None disables trends.
    Raises ReportError if Node.js or the generator is missing, there are no results, or the generator fails.
    """
    if not any(results.glob("*-result.json")):
        raise ReportError(message("no test left a result in {results}, so there is nothing to report", results=results))
    generator = generator or locations.tool_path(str(GENERATOR))
    if shutil.which("node") is None:
        problem = message(
            "Node.js is missing: install Node.js 26 or later for the HTML report; the results are in {results}",
            results=results,
        )
        raise ReportError(problem)
    if not generator.exists():
        problem = message(
            "the Allure generator is missing at {generator}: run `{setup}`; the results are in {results}",
            generator=generator,
            setup=suggest_command("setup"),
            results=results,
        )
        raise ReportError(problem)
    out.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="swarmdrill-report-") as work_dir:
        # Run outside any repository: the generator would write the URL of a git remote into the report.
        page = _generate_html(generator, results.resolve(), Path(work_dir), history, timeout_seconds, preloaded)
        target = out / "index.html"
        page = _ANALYTICS.sub("", page).replace("</head>", f"{_SECTION_ORDER}</head>", 1)
        target.write_text(conclusions.add_to_page(page, results.iterdir()), encoding="utf-8")
    return target


def build_generator_config(results: Path, history: Path | None) -> dict[str, Any]:
    """Return the Allure 3 configuration: a single file, scenarios grouped by suite, and swarmdrill's categories."""
    # Prefer the session's own categories, because only that process knew all of the run's exception classes.
    file = results / "categories.json"
    categories = json.loads(file.read_text(encoding="utf-8")) if file.exists() else build_categories()
    page_options = {
        "singleFile": True,
        "reportLanguage": current_language(),
        # Not by claim: a scenario would count once for each, and a refuted claim would look green.
        "groupBy": ["suite"],
        "stepTreeExpansion": "expand_failed_only",
    }
    settings: dict[str, Any] = {
        "name": "swarmdrill",
        "categories": categories,
        # These labels are the same in every result, or reveal the machine's name.
        "hideLabels": ["host", "thread", "framework", "language", "package", *_REPEATED_LABELS, *conclusions.LABELS],
        "plugins": {"awesome": {"options": page_options}},
    }
    if history is not None:
        settings["historyPath"] = str(history.resolve())
        settings["historyLimit"] = 50
    return settings


def _generate_html(
    generator: Path,
    results: Path,
    work_dir: Path,
    history: Path | None,
    timeout: float,
    preloaded: PreloadedGenerator | None,
) -> str:
    # Link to a plain name: the generator treats its argument as a glob pattern, so it would not find "run [2]"
    # (allure 3.34, fileSystem.js).
    (work_dir / "results").symlink_to(results)
    (work_dir / "allurerc.json").write_text(json.dumps(build_generator_config(results, history)), encoding="utf-8")
    if history is not None:
        history.parent.mkdir(parents=True, exist_ok=True)
    command = [str(generator), *GENERATOR_ARGUMENTS]
    page = work_dir / "report" / "index.html"
    # If the preloaded generator fails, the ordinary run below reports why.
    if preloaded and preloaded.run(work_dir, timeout) and page.is_file():
        return page.read_text(encoding="utf-8")

    def build_error(cause: Message, details: str = "") -> ReportError:
        problem = message(
            "the raw results are in {results}, but `{command}` could not build the report: {because}",
            command=" ".join(command),
            results=results,
            because=cause,
        )
        return ReportError(problem, details)

    try:
        result = programs.run(command, cwd=work_dir, timeout=timeout)
    except OSError as problem:
        raise build_error(quoted(str(problem))) from problem
    if result.exit_status is None:
        raise build_error(message("timed out after {seconds:.0f} s", seconds=timeout))
    output = f"{result.stdout}\n{result.stderr}".strip()
    if not result.ok:
        raise build_error(message("exit {status}", status=result.exit_status), output)
    # An error in a plugin is only printed, and the exit status is 0 (@allurereport/core 3.34, report.js).
    if not page.is_file():
        raise build_error(message("it produced no HTML page"), output)
    return page.read_text(encoding="utf-8")
