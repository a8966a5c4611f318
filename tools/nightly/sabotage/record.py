"""Store each sabotage case's latest result in `docs/measured/judge.json`, and show the examples' costs and faults."""

from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from statistics import median
from typing import Annotated, Any

from pydantic import Field, TypeAdapter
from pydantic.dataclasses import dataclass

from nightly.sabotage.cases import PROCEDURES_DIR, ROOT, cases, read_comment_field
from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.serialization import IGNORE_UNKNOWN_FIELDS, Text
from swarmdrill._internal.base.text import replace_between
from swarmdrill._internal.host import facts
from swarmdrill._internal.judge.attribution import DOCKER_FAILED
from swarmdrill._internal.request.drill_file import read_drill

RECORDS_FILE = ROOT / "docs" / "measured" / "judge.json"
PAGE = ROOT / "docs" / "evidence" / "procedures.md"
BEGIN = "<!-- judge: what follows is written by `make pages` -->"
END = "<!-- judge: end -->"
DEFAULT_MANAGERS = 3
MEGABYTE = 1_000_000
NOT_MEASURED = "not measured"


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class JudgedCase:
    """A case that was drilled once, and whether the judge was right."""

    case: Text
    good: bool
    disaster: Text
    when: Annotated[Text, Field(description="UTC, to the minute")]
    commit: Annotated[Text, Field(description="with -dirty where anything was not committed")]
    verdict: Annotated[Text, Field(description="empty where there is no certificate")]
    reasons: tuple[Text, ...]
    problem: Annotated[Text, Field(description="why the judge was wrong; empty where it was right")]
    costs: Annotated[Mapping[str, Any], Field(description="as in certificate.json")]
    of: Annotated[Text, Field(description="the procedure of examples/procedures")] = ""
    docker: Annotated[tuple[Text, ...], Field(description="lines of engines that say that Docker itself failed")] = ()
    status: Annotated[
        int | None, Field(description="of `swarmdrill certify`; null where it did not end, or is old")
    ] = None
    provider: Text = "docker"

    @property
    def failed_by_docker(self) -> bool:
        """Whether a Docker failure prevented a verdict. Engine error lines alone also appear in many good drills."""
        has_no_verdict = self.verdict == "unknown" or self.status == ExitStatus.LAB_BROKE
        return has_no_verdict and DOCKER_FAILED in self.problem


STORED = TypeAdapter(tuple[JudgedCase, ...])


def current_commit() -> str:
    """Return the current commit, with `-dirty` if there are uncommitted changes."""
    source = facts.read_source_tree(locations.PACKAGE_DIRECTORY)
    return source["commit"][:10] + ("" if source["clean"] else "-dirty")


def read_records(path: Path = RECORDS_FILE) -> tuple[JudgedCase, ...]:
    """Return all records, oldest first."""
    return STORED.validate_json(path.read_bytes()) if path.is_file() else ()


def append_records(new: Iterable[JudgedCase], path: Path = RECORDS_FILE) -> None:
    """Append records, drop the superseded ones and regenerate the page."""
    every = (*read_records(path), *new)
    latest = last_of_each(every)
    records = tuple(each for each in every if each in latest)
    path.write_bytes(STORED.dump_json(records, indent=1) + b"\n")
    PAGE.write_text(update_page(PAGE.read_text(encoding="utf-8"), records), encoding="utf-8")


def last_of_each(records: Sequence[JudgedCase]) -> Sequence[JudgedCase]:
    """Return the last drill of each case, sorted by name."""
    latest = {each.case: each for each in records}
    return [latest[name] for name in sorted(latest)]


def update_page(page: str, records: Sequence[JudgedCase]) -> str:
    """Return the page with its generated section updated."""
    return replace_between(page, BEGIN, END, "\n".join(_lines(records)) if records else "None was drilled yet.")


def is_up_to_date() -> bool:
    """Whether the page matches the stored records."""
    page = PAGE.read_text(encoding="utf-8")
    return page == update_page(page, read_records())


def _lines(records: Sequence[JudgedCase]) -> Iterable[str]:
    last = last_of_each(records)
    variants = {each.name for each in cases() if each.is_variant}
    examples = [each for each in last if each.good and each.case not in variants]
    files = sorted(PROCEDURES_DIR.glob("*/drill.yaml"))
    rows_by_lab: dict[str, list[str]] = {}
    for file in files:
        drills = [each for each in examples if (each.of or each.case) == file.parent.name and not each.problem]
        if drills:
            rows_by_lab.setdefault(_describe_lab(file, drills), []).append(f"| {' | '.join(_cells(file, drills))} |")
    for lab, rows in rows_by_lab.items():
        yield f"### {lab}\n"
        yield "| Procedure | Recovered from | Management outage | Degraded | Size | Restore |"
        yield "|---|---|---|---|---|---|"
        yield from (*rows, "")
    yield from _fault_lines(files)


def _describe_lab(file: Path, drills: Sequence[JudgedCase]) -> str:
    """Return the heading of the procedures whose costs are comparable with this one's."""
    lab = read_drill(file).spec.lab
    counts = {"manager": lab.managers or DEFAULT_MANAGERS, "worker": lab.workers}
    nodes = " and ".join(f"{count} {role}{'s' if count > 1 else ''}" for role, count in counts.items() if count)
    return f"With {nodes}" if all(each.provider == "docker" for each in drills) else f"With {nodes}, on VMs"


def _fault_lines(files: Iterable[Path]) -> Iterable[str]:
    """Yield the section on the faults that each example fails, from the comments in its file."""
    yield "## Faults that the examples fail\n"
    yield "Each result is from one run of [`certify --fault`](../faults.md) on Docker 26.1.5.\n"
    yield "| Procedure | Fails | Notes |"
    yield "|---|---|---|"
    for file in files:
        yield f"| {_link(file)} | {_comment(file, 'It fails the faults')} | {_comment(file, 'About the faults')} |"


def _comment(file: Path, label: str) -> str:
    try:
        return read_comment_field(file, label)
    except KeyError:
        return ""


def _link(file: Path) -> str:
    return f"[{file.parent.name}](../../{file.relative_to(ROOT)})"


def _cells(file: Path, drills: Sequence[JudgedCase]) -> Iterable[str]:
    """Yield the cells of a procedure's row, from its successful drills."""
    yield _link(file)
    yield ", ".join(each.disaster for each in drills)
    costs = [each.costs for each in drills]
    for outage in ("management", "services"):
        yield _spread([(each.get(outage) or {}).get("longest") for each in costs], "{:.0f}", "s")
    yield _spread([size / MEGABYTE for each in costs if (size := each.get("backup_bytes"))], "{:.2f}", "MB")
    yield _spread([each.get("rto") for each in costs], "{:.0f}", "s")


def _spread(values: Sequence[float | None], form: str, unit: str) -> str:
    """Format the median, with the range if the values differ."""
    known = [each for each in values if each is not None]
    if not known:
        return NOT_MEASURED
    middle, least, most = (form.format(each) for each in (median(known), min(known), max(known)))
    return f"{middle} {unit}" + (f" ({least} to {most})" if least != most else "")


if __name__ == "__main__":
    append_records(())
