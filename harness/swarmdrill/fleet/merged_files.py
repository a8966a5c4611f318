"""The files of all shards in one reports directory, as if one run had written them."""

import re
import shutil
from collections.abc import Iterable, Sequence
from contextlib import suppress
from pathlib import Path
from xml.etree import ElementTree

from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import Message, said
from swarmdrill.fleet.merging import Merged
from swarmdrill.fleet.parts import Part, junit_suites
from swarmdrill.report import last_run
from swarmdrill.report.allure import session
from swarmdrill.report.allure.interrupted import write_in_place

RESULTS = "allure-results"
# What a drill of a user's own leaves at the top, with one ending or several: certificate.dsse.json.
_DOCUMENT = re.compile(r"(certificate|upgrade)\.[a-z.]+")
_OF_A_PART = re.compile(rf"(certificate|upgrade)-{last_run.RUN_ID}\.[a-z.]+")


def write(merged: Merged, reports: Path) -> Path:
    """Put together what the parts left, in place of what the last run left in `reports`.

    Returns the directory of Allure's results. Raises UsageProblem where `reports` is one of the parts, or has what this
    product did not write.
    """
    results = reports / RESULTS
    require_apart([part.directory for part in merged.parts], reports)
    last_run.require_own(reports, results)
    for path in sorted((reports / "junit").glob("*.xml")):
        _require_junit(path)
    there = [path.name for path in reports.iterdir()] if reports.is_dir() else []
    last_run.remove_documents(reports, filter(_OF_A_PART.fullmatch, there))
    last_run.remove(reports, results)
    for path in (reports / "junit").glob("*.xml"):
        if all(re.fullmatch(rf"{last_run.SUITE}( \d+)+", suite.get("name", "")) for suite in junit_suites(path)):
            path.unlink()  # of the last merge
    session.mark(results)
    (reports / "results").mkdir(exist_ok=True)
    for part in merged.parts:
        _copy_streams(part, reports)
        _copy(last_run.results_of_others(part.directory / RESULTS), results)
        _copy(sorted((part.directory / "results").glob(f"{part.stored.run.id}.json")), reports / "results")
        _copy(sorted((part.directory / "certificates").glob("*")), reports / "certificates")
    _merge_junit([*dict.fromkeys(part.directory / "junit" for part in merged.parts)], reports / "junit")
    _write_absent((*merged.missing, *merged.lacking), reports)
    for failure in merged.failed:
        add_failure(failure, reports)
    session.write_session(results, _environment(merged.parts))
    return results


def require_apart(shards: Iterable[Path], *targets: Path) -> None:
    """Raise UsageProblem where the merge would be written over one of the shards."""
    for directory in shards:
        if directory.resolve() in targets:
            raise UsageProblem(
                said(
                    "{directory} is one of the shards: choose another --reports-dir for the merged report",
                    directory=directory,
                )
            )


def _copy(files: Iterable[Path], target: Path) -> None:
    for file in files:
        target.mkdir(exist_ok=True)
        shutil.copyfile(file, target / file.name)


def _copy_streams(part: Part, reports: Path) -> None:
    """Event streams, transcripts and documents have the same names in every part: here the run's id is in them."""
    there = sorted(part.directory.iterdir())
    documents = [path for path in there if _DOCUMENT.fullmatch(path.name) or _OF_A_PART.fullmatch(path.name)]
    for path in (*last_run.streams(part.directory), *documents):
        if not last_run.run_of(path):
            name, ending = re.split(r"(?=[-.])", path.name, maxsplit=1)
            shutil.copyfile(path, reports / f"{name}-{part.stored.run.id}{ending}")
        elif last_run.run_of(path) == part.stored.run.id:  # the part is a merge itself
            shutil.copyfile(path, reports / path.name)


def _merge_junit(directories: Sequence[Path], target: Path) -> None:
    """One JUnit file for each name that the parts have, with the suites of all of them."""
    for name in sorted({path.name for directory in directories for path in directory.glob("*.xml")}):
        suites = ElementTree.Element("testsuites")
        for number, directory in enumerate(directories, start=1):
            with suppress(UsageProblem):  # the merge is red for it: `parts.damaged_junit`
                for suite in junit_suites(directory / name):
                    suite.set("name", f"{suite.get('name', '')} {number}".strip())
                    suites.append(suite)
        if len(suites):
            target.mkdir(exist_ok=True)
            ElementTree.ElementTree(suites).write(target / name, encoding="utf-8", xml_declaration=True)


def _write_absent(problems: Sequence[Message], reports: Path) -> None:
    """An error in JUnit and a broken result in Allure for each thing without a verdict: neither may look green."""
    if not problems:
        return
    count = str(len(problems))
    suite = ElementTree.Element("testsuite", name=f"{last_run.SUITE} 0", tests=count, errors=count, failures="0")
    for problem in problems:
        case = ElementTree.SubElement(suite, "testcase", classname="merge", name=problem)
        ElementTree.SubElement(case, "error", message=problem)
        write_in_place(reports / RESULTS, problem, problem, "broken", problem)
    (reports / "junit").mkdir(exist_ok=True)
    ElementTree.ElementTree(suite).write(reports / "junit" / "no-verdict.xml", encoding="utf-8", xml_declaration=True)


def add_failure(problem: Message, reports: Path) -> None:
    """Add a failure that no scenario has to the JUnit file and to Allure's results."""
    path, suites = last_run.junit(reports), ElementTree.Element("testsuites")
    suites.extend(junit_suites(path))
    suite = ElementTree.SubElement(suites, "testsuite", name=f"{last_run.SUITE} 0", tests="1", errors="0", failures="1")
    case = ElementTree.SubElement(suite, "testcase", classname="verdict", name=problem)
    ElementTree.SubElement(case, "failure", message=problem)
    path.parent.mkdir(exist_ok=True)
    ElementTree.ElementTree(suites).write(path, encoding="utf-8", xml_declaration=True)
    session.mark(reports / RESULTS)
    write_in_place(reports / RESULTS, problem, problem, "failed", problem)


def has_failure(reports: Path) -> bool:
    """Whether the JUnit file of a reports directory can be read and has a failed test."""
    with suppress(UsageProblem):
        return any(suite.findall("testcase/failure") for suite in junit_suites(last_run.junit(reports)))
    return False


def _require_junit(path: Path) -> None:
    """Raise UsageProblem for a file that is no result of tests, and would be replaced."""
    if not junit_suites(path):
        raise UsageProblem(said("{path} is not a JUnit file and would be overwritten: move it", path=path))


def _environment(parts: Sequence[Part]) -> dict[str, str]:
    """The environment that Allure shows for all parts. Values that differ between parts are joined by commas."""
    runs = [part.stored.run for part in parts]
    values = {name: dict.fromkeys(str(getattr(run, name)) for run in runs) for name in _ENVIRONMENT}
    return {**{name: ", ".join(found) for name, found in values.items()}, "shards": str(len(parts))}


_ENVIRONMENT = ("provider", "engine", "managers", "workers")
