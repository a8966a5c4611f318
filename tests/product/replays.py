"""Save the recordings that a lab test's commands have left, so that the unit tests can judge them again."""

import gzip
import json
import re
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from product.checkout import ROOT


@dataclass(frozen=True)
class Replay:
    recording: bytes
    expected: dict[str, Any]  # what the command reported


def save(replays: Sequence[Replay], target: Path, test_name: str, directory: Path) -> None:
    """Save the replays of a test that has passed, without the paths of its `directory` and of this checkout."""
    name = re.sub(r"[^a-z0-9]+", "-", test_name.lower().removeprefix("test_")).strip("-")
    for number, replay in enumerate(replays, 1):
        stem = f"{name}-{number}" if number > 1 else name
        recording = replay.recording.replace(bytes(directory), b"/case").replace(bytes(ROOT), b"/checkout")
        target.mkdir(exist_ok=True)
        (target / f"{stem}.json.gz").write_bytes(gzip.compress(recording, mtime=0))
        (target / f"{stem}.expected.json").write_text(json.dumps(replay.expected) + "\n", encoding="utf-8")


def read(file: Path) -> Replay:
    expected = file.with_name(file.name.replace(".json.gz", ".expected.json"))
    return Replay(gzip.decompress(file.read_bytes()), json.loads(expected.read_bytes()))
