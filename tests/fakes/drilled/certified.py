"""Run the real `swarmdrill certify` with fake labs, whose outcomes the test sets."""

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from swarmdrill._internal.judge.reasons import DrillVerdict, Severity
from swarmdrill._internal.pipeline.outcome import DrillOutcome, StoredReason

REASON = "no-leader: nobody leads"


def write_drill(directory: Path, disasters: str = "stack-removed, swarm-left") -> None:
    """Write a drill and its stack."""
    (directory / "compose.yaml").write_text("services: {web: {image: nginx}}\n", encoding="utf-8")
    steps = "backup: [{run: 'true'}]\nrestore: [{run: 'true'}]"
    drill = f"version: 1\nname: tar\nstack: compose.yaml\n{steps}\ndisasters: [{disasters}]\n"
    (directory / "drill.yaml").write_text(drill, encoding="utf-8")


def fake_pytest_main(verdict: DrillVerdict) -> Callable[..., int]:
    """Return a replacement for `pytest.main`. For UNKNOWN the lab breaks, so there is no outcome."""

    def main(arguments: Sequence[str], plugins: Sequence[Any]) -> int:
        job = plugins[-1]._plugin
        for disaster in getattr(job.request, "disasters", ()) if verdict is not DrillVerdict.UNKNOWN else ():
            reason = StoredReason("no-leader", Severity.FATAL, disaster, "", "nobody leads")
            job.results.append(DrillOutcome(disaster, verdict, (reason,) if verdict is DrillVerdict.DOES_NOT else ()))
        return 0 if verdict is DrillVerdict.RESTORES else 1

    return main
