"""The decision for people: a page to print, the same as Markdown for a change ticket, and lines for a terminal."""

import hashlib
import json
from collections.abc import Iterator
from pathlib import Path

from swarmdrill.certify.certificate import signature
from swarmdrill.certify.upgrades.before.checks import CheckResult
from swarmdrill.certify.upgrades.outcome import STORED, Decision, StoredCheck, UpgradeOutcome, UpgradeStep, Way
from swarmdrill.report import last_run, templates

JSON, HTML, MARKDOWN, ENVELOPE = "upgrade.json", "upgrade.html", "upgrade.md", "upgrade.dsse.json"
SIGNS = {Decision.GO: "✓ GO", Decision.NO_GO: "✗ NO-GO", Decision.UNKNOWN: "? UNKNOWN"}
MARKS = {CheckResult.PASSING: "✓", CheckResult.WARNING: "!", CheckResult.ERROR: "✗", CheckResult.UNKNOWN: "?"}
WAYS = {
    Way.ENGINES: "the old engines alone, installed while docker is stopped",
    Way.BACKUP: "the old engines and the backup of before",
    Way.LATER_BACKUP: "the old engines and a backup of that moment",
}


def remove(directory: Path) -> str:
    """Remove the last decision before a run: one that comes to nothing must not leave it. Returns its SHA-256, if any.

    Raises UsageProblem where something else has its name.
    """
    last = (directory / JSON).read_bytes() if (directory / JSON).is_file() else b""
    last_run.remove_documents(directory, (JSON, HTML, MARKDOWN, ENVELOPE))
    return hashlib.sha256(last).hexdigest() if last else ""


def write(found: UpgradeOutcome, directory: Path, key: Path) -> None:
    """Write all three, and the envelope in which the private `key` signs them."""
    environment = templates.environment("swarmdrill.certify.upgrades.told", "page")
    # One look for whatever is printed and filed.
    style = templates.environment("swarmdrill.certify.certificate", "page").get_template("style.css")
    words = {"signs": SIGNS, "marks": MARKS, "ways": WAYS, "who": who, "no_return": no_return(found)}
    parts = {
        JSON: STORED.dump_json(found, indent=2) + b"\n",
        HTML: environment.get_template("upgrade.html").render(found=found, style=style, **words).encode(),
        MARKDOWN: "\n".join([*_markdown(found), ""]).encode(),
    }
    signed = signature.sealed(json.loads(parts[JSON]), parts, signature.read_private_key(key), signature.OF_AN_UPGRADE)
    directory.mkdir(parents=True, exist_ok=True)
    for name, content in (*parts.items(), (ENVELOPE, signed)):
        (directory / name).write_bytes(content)


def who(step: UpgradeStep) -> str:
    """Which machines got which version."""
    return f"{', '.join(step.machines)} {'back ' if step.back else ''}to {step.version}"


def no_return(found: UpgradeOutcome) -> str:
    """Where there is no way back, in one line; empty where nothing is known of that."""
    if (number := found.no_return) is not None:
        step = f" ({who(found.steps[number - 1])})" if number else ""
        is_known = all(any(each.after == earlier for each in found.way_back) for earlier in range(1, number))
        when = "" if is_known else " or earlier, which was not tried"
        return f"Point of no return: step {number}{step}{when}. After it no way back works that was tried."
    steps = sorted({each.after for each in found.way_back if each.works})
    if len(steps) < len(found.steps):
        others = "no other was tried" if {each.after for each in found.way_back} == {*steps} else "no other is known"
        return f"There is a way back after step {', '.join(map(str, steps))}; {others}." if steps else ""
    return "There is a way back after every step." if steps else ""


def costs(step: UpgradeStep) -> str:
    """What a step cost, in one line."""
    parts = [f"{step.seconds:.0f} s", "machine exchanged" if step.exchanged else "packages replaced"]
    parts.append("no election" if step.leaderless is None else f"another leader after {step.leaderless:.0f} s")
    if step.unmanaged:
        parts.append(f"no management for {step.unmanaged:.1f} s")
    elsewhere = f", {step.requests.elsewhere} of them to other machines" if step.requests.elsewhere else ""
    parts.append(f"{step.requests.failed} of {step.requests.sent} requests failed{elsewhere}")
    if step.requests.longest:
        parts.append(f"no answer from anybody for {step.requests.longest:.1f} s")
    if step.moved:
        parts.append(f"tasks moved: {sum(step.moved.values())}")
    return ", ".join(parts)


def checked(check: StoredCheck) -> str:
    """A check in one line."""
    advice = f" ({check.advice})" if check.advice and check.result is not CheckResult.PASSING else ""
    return f"{MARKS[check.result]} {check.id}, {check.of}: {check.found}{advice}"


def _steps(found: UpgradeOutcome) -> Iterator[str]:
    for number, step in enumerate(found.steps, 1):
        mark = "✗" if step.findings else "✓"
        yield f"{mark} step {number}, {who(step)}: {costs(step)}"


def _calls(found: UpgradeOutcome) -> Iterator[str]:
    if found.tried:
        by = "managers of either version" if found.mixed else "a manager that had the new version: there was no other"
        yield f"{found.tried} calls by {by}; {len(found.refused)} refused"
    yield from _refused(found)


def _refused(found: UpgradeOutcome) -> Iterator[str]:
    for number, step in enumerate(found.steps, 1):
        yield from (f"✗ after step {number}: {c.name}, by {c.through}: {c.problem}" for c in step.calls if c.problem)


def _afterwards(found: UpgradeOutcome) -> Iterator[str]:
    yield from (f"✗ {each}" for each in found.changes)
    if not found.changes:
        yield "✓ every object and member is as before" if found.compared else "? it was not compared with before"
    yield from (f"! {name} runs on fewer machines: `docker service update --force {name}`" for name in found.crowded)
    yield from (f"! Docker itself failed: {line}" for line in found.docker)


def _ways(found: UpgradeOutcome) -> Iterator[str]:
    for each in sorted(found.way_back, key=lambda each: each.after):
        seen = f"{each.seconds:.0f} s" if each.works else each.found
        yield f"{'✓' if each.works else '✗'} back from step {each.after}, {WAYS[each.way]}: {seen}"


def _interruptions(found: UpgradeOutcome) -> Iterator[str]:
    for each in found.interruptions:
        came = f"not repaired: {each.problem}" if each.problem else f"repaired by: {each.repair}"
        yield f"{'✗' if each.problem else '✓'} {each.name} on {each.machine}; left: {each.left}; {came}"


def lines(found: UpgradeOutcome, directory: Path) -> Iterator[str]:
    """What a terminal shows at the end."""
    yield f"upgrade: {found.name}, {found.order}"
    yield from (f"  {checked(each)}" for each in found.checks if each.result is not CheckResult.PASSING)
    for part in (_steps, _refused, _afterwards, _ways, _interruptions):
        yield from (f"  {line}" for line in part(found))
    yield "  not covered:"
    yield from (f"    {each}" for each in found.not_covered)
    yield SIGNS[found.verdict]
    yield from (f"  {each}" for each in (*found.reasons, *([no_return(found)] if found.no_return is not None else [])))
    yield f"  the page: {directory / HTML}; for a change ticket: {directory / MARKDOWN}"


def _markdown(found: UpgradeOutcome) -> Iterator[str]:
    yield "<!-- made by swarmdrill -->"
    yield f"# {SIGNS[found.verdict]}: {found.name}\n"
    yield from (f"- **{each}**" for each in found.reasons)
    lab = ", ".join(f"{name} {value}" for name, value in found.lab.items())
    yield f"\nDrilled on {found.issued:%Y-%m-%d %H:%M UTC}, {found.order}, {lab}."
    parts = {
        "Before": map(checked, found.checks),
        "What it costs": _steps(found),
        "While versions are mixed": _calls(found),
        "After it": _afterwards(found),
        "The way back": [*_ways(found), *filter(None, [no_return(found)])],
        "Interrupted": _interruptions(found),
        "Not covered": found.not_covered,
        "Engines": [f"{name}: {source}" for name, source in found.engines.items()],
    }
    for title, texts in parts.items():
        yield f"\n## {title}\n"
        yield from [f"- {each}" for each in texts] or ["Nothing was tried."]
    yield f"\nRepeat it: `{found.repeat}`"
