"""The cases: each good procedure with each of its disasters, and the small changes in the TOML files here."""

import shutil
import tomllib
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from swarmdrill._internal.base.settings import Settings, ini_lookup
from swarmdrill._internal.lab.machines import capabilities, registry
from swarmdrill._internal.lab.machines.provider import Provider
from swarmdrill._internal.procedures import loading
from swarmdrill._internal.request.drill_file import read_drill
from swarmdrill._internal.request.python_procedure import load_python_procedure, required_capabilities

ROOT = Path(__file__).resolve().parents[3]
PROCEDURES_DIR = ROOT / "examples" / "procedures"
# Each verdict's exit status (docs/labs.md). Those that are also severities come best first.
STATUSES = {"restores": 0, "restores-with-losses": 1, "does-not-restore": 1, "unknown": 3}


@dataclass(frozen=True)
class Case:
    """A procedure and the changes that sabotage it; a good case has none. `cases.toml` explains the fields."""

    name: str
    of: str
    disaster: str = "stack-removed"
    change: Sequence[Sequence[str]] = ()
    expect: Sequence[str] = ()
    absent: Sequence[str] = ()
    also: Sequence[str] = ()
    revised: str = ""
    shape: str = ""
    needs: Sequence[str] = ()
    names: Sequence[str] = ()
    managers: int | None = None
    overlay: str = ""
    options: Sequence[str] = ()
    drill: str = "drill.yaml"
    environment: Mapping[str, str] = field(default_factory=dict)
    advice: Sequence[str] = ()
    unproven: Sequence[str] = ()

    @property
    def is_variant(self) -> bool:
        """Whether it differs from its example procedure."""
        return bool(self.change) or self.drill != "drill.yaml"

    @property
    def source(self) -> Path:
        """The directory of the unchanged procedure."""
        return PROCEDURES_DIR / self.of

    def write(self, to: Path) -> Path:
        """Write the changed procedure and its stack, and return the drill file.

        Raises ValueError if a text to replace is missing.
        """
        shutil.rmtree(to, ignore_errors=True)
        for directory in (PROCEDURES_DIR / "stack", self.source):
            shutil.copytree(directory, to / directory.name)
        if self.overlay:
            shutil.copytree(Path(__file__).with_name(self.overlay), to / self.of, dirs_exist_ok=True)
        return self.apply_changes(to / self.of)

    def apply_changes(self, directory: Path) -> Path:
        """Make the case's replacements in a copy of its procedure, and return the drill file."""
        for file, old, new in self.change:
            path = directory / file
            text = path.read_text(encoding="utf-8")
            if old not in text:
                raise ValueError(f"{self.name}: {file} has no {old!r}")
            path.write_text(text.replace(old, new), encoding="utf-8")
        return directory / self.drill

    def lacking(self) -> str:
        """Return why the provider cannot run this case, or an empty string if it can."""
        why = capabilities.describe_missing_capabilities(provider(), self.needs) if self.needs else ""
        return f"it needs {why}" if why else ""

    def problem(self, certificate: Mapping[str, Any], status: int | None) -> str:
        """Return why the verdict is wrong, or an empty string if it is right. `status` is certify's exit status."""
        verdict, reasons = certificate["verdict"], certificate["reasons"]
        found = {each["id"] for each in reasons}
        failures = {each["id"] for each in reasons if each["severity"] != "warning"}
        if verdict == "unknown" and not self.unproven:
            disaster = certificate["disasters"][0]
            why = disaster.get("unknown_causes") or disaster["remarks"]
            return f"unknown: {'; '.join(why)}"
        if missing := sorted(set(self.expect) - found):
            return f"not caught: {', '.join(missing)}; found {', '.join(sorted(found)) or 'nothing'}"
        if unnamed := [name for name in self.names if not any(name in each["text"] for each in reasons)]:
            return f"not named: {', '.join(unnamed)}"
        if unsaid := [text for text in self.advice if not any(text in each["advice"] for each in reasons)]:
            return f"not advised: {', '.join(unsaid)}"
        # A good procedure may get only the warnings that it declares. `hot-copy` is never an acceptable side effect.
        allowed = {
            *self.expect,
            *self.also,
            *read_comment_field(self.source / "drill.yaml", "It is warned of").split(", "),
        }
        strict = failures | found & {"hot-copy"} if self.is_variant else found
        if wrong := sorted(found & set(self.absent) | strict - allowed):
            return f"wrongly said: {', '.join(wrong)}"
        severities = {"restores", *(each["severity"] for each in reasons)}
        expected = [each for each in STATUSES if each in severities][-1]
        phases = {step["phase"] for step in certificate["disasters"][0].get("steps", ())}
        if failures and "backup" in phases and "restore" not in phases:
            expected = "does-not-restore"  # the drill ended at a backup
        if self.unproven:
            expected = "unknown"
            if unrefused := sorted({*self.unproven} - {*certificate["unproven"]}):
                return f"wrongly proven: {', '.join(unrefused)}"
        if verdict != expected or status != STATUSES[expected]:
            return f"its reasons come to {expected}, and it says {verdict} with exit status {status}"
        if unproven := sorted({each["id"] for each in reasons if not each["evidence"]}):
            return f"without evidence: {', '.join(unproven)}"
        return ""


def cases(names: Sequence[str] = ()) -> Iterator[Case]:
    """Yield all good and bad cases, or the named ones in that order. Raises KeyError for an unknown name."""
    tables = [tomllib.loads(path.read_text(encoding="utf-8")) for path in sorted(Path(__file__).parent.glob("*.toml"))]
    every = [*_good_cases(), *(Case(name, **each) for table in tables for name, each in table.items())]
    by_name = {each.name: each for each in every}
    yield from (by_name[name] for name in names) if names else every


def provider() -> Provider:
    """Return the provider that SWARMDRILL_PROVIDER selects."""
    return registry.selected_provider(Settings.read({}, ini_lookup()))


def read_comment_field(file: Path, words: str) -> str:
    """Return the text of the comment `# WORDS: text` in a procedure's file. Raises KeyError if there is none."""
    comments = (line.removeprefix("# ").partition(": ") for line in file.read_text(encoding="utf-8").splitlines())
    return {key: text for key, _, text in comments}[words]


def _good_cases() -> Iterator[Case]:
    """Yield a case for each good procedure and each disaster that it lists."""
    for path in sorted(PROCEDURES_DIR.glob("*/drill.yaml")):
        drill, name = read_drill(path), path.parent.name
        (first, *others), needs = (
            drill.spec.disaster_names,
            required_capabilities(load_python_procedure(drill, loading.load_procedure)),
        )
        yield Case(name, name, first.value, needs=needs)
        yield from (Case(f"{name}-{each.value}", name, each.value, needs=needs) for each in others)
