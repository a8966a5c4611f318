"""`docs/nightly.md` has the last run of each step, and every stored night, the newest first."""

from collections.abc import Sequence

from nightly import profile
from nightly.record import ROOT, Night, read_all
from swarmdrill.base.text import between

PAGE = ROOT / "docs" / "nightly.md"
BEGIN = "<!-- nightly: what follows is written by `make nightly` -->"
END = "<!-- nightly: end -->"


def with_nights(page: str, nights: Sequence[Night]) -> str:
    """The page with these nights, the newest first, between its marks."""
    return between(page, BEGIN, END, "\n\n".join([_last(nights), *map(_section, nights)]))


def write() -> None:
    """Write all stored nights into the page."""
    PAGE.write_text(with_nights(PAGE.read_text(encoding="utf-8"), read_all()), encoding="utf-8")


def check() -> bool:
    """Whether the page has exactly the nights that are stored."""
    page = PAGE.read_text(encoding="utf-8")
    return page == with_nights(page, read_all())


def _last(nights: Sequence[Night]) -> str:
    """What each step of today's profile came to when it was run last."""
    lines = ["| step | last run | |", "|---|---|---|"]
    for name, step in profile.steps().items():
        runs = ((night, each) for night in nights for each in night.steps if each.name == name)
        night, found = next(((night, each) for night, each in runs if each.status != "not run"), (None, None))
        last = f"[{_day(night)}, {night.commit[:7]}](nightly/{night.id}.json)" if night else "never"
        lines.append(f"| {step.title} | {last} | {found.status if found else ''} |")
    return "\n".join(lines)


def _day(night: Night) -> str:
    return f"{night.id[:4]}-{night.id[4:6]}-{night.id[6:8]}"


def _section(night: Night) -> str:
    rows = [
        f"| {each.title} | {each.status} | {each.expected} | {each.found or 'no report'} | {each.seconds:.0f} s | "
        f"{each.reason.replace('|', '/')} |"
        for each in night.steps
    ]
    return "\n".join(
        [
            f"## {_day(night)}, {night.commit[:7]}\n",
            f"{night.host.cores} cores, {night.host.memory_gib:.0f} GiB, {night.host.system}. "
            f"Virtual machines: {night.machines}. [Stored](nightly/{night.id}.json).\n",
            "| step | | expected | found | time | why |",
            "|---|---|---|---|---|---|",
            *rows,
        ]
    )
