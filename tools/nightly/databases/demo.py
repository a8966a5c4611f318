"""Turn the drill that copies a running PostgreSQL into a recording for `swarmdrill demo`."""

import json
import re
from pathlib import Path

from nightly.demo_recording import Selection, write_recording
from swarmdrill._internal.base.messages import join_messages, message
from swarmdrill._internal.judge.recording import OBSERVATIONS_FILE, read_recordings

DEMO_CASE = "live-database-copied"
_SELECTION = Selection(
    DEMO_CASE,
    file_name="a-copy-of-a-running-database-looks-fine",
    title=message("A copy of a running database looks fine"),
    phases=re.compile("deploy stack|backup 2|disaster|restore$|check the restored swarm"),
    inner_phases=re.compile("(?!)"),
    commands=re.compile(r"(?s).*rsync|docker stack deploy"),
)


def write_demo(reports: Path) -> None:
    """Write the recording. A disaster drill has no verdict event, so the quiz gets one from its last checkpoint."""
    (recording,) = read_recordings((reports / OBSERVATIONS_FILE).read_bytes())
    failures = recording.checkpoints[-1].assess().failures
    expected, observed = message("the swarm has recovered"), join_messages(each.text for each in failures)
    records = [json.loads(line) for line in (reports / "events.jsonl").read_bytes().splitlines()]
    verdict = {
        "event": "VerdictGiven",
        "at": records[-1]["at"],
        "step": 0,
        "claims": [],
        "expected": str(expected),
        "observed": str(observed),
        "outcome": "refuted" if failures else "held",
        "engine": "",
        **message("expected: {expected}; observed: {observed}", expected=expected, observed=observed).record(),
    }
    write_recording(reports, _SELECTION, [verdict])
