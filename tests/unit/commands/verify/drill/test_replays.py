"""Each recording of a lab test gets the verdict that `verify --drill` gave it, from nothing but that recording."""

import pytest

from product import replays, verify_replays


def forbidden(*_arguments, **_keywords):
    raise AssertionError("the judge must read neither the clock nor a file")


@pytest.mark.parametrize("file", sorted(verify_replays.REPLAYS.glob("*.json.gz")), ids=lambda file: file.name)
def test_recording_gets_its_verdict(file, monkeypatch):
    saved = replays.read(file)
    with monkeypatch.context() as patch:
        for name in ("time.time", "builtins.open", "io.open"):
            patch.setattr(name, forbidden)
        replayed = verify_replays.replay(saved.recording)
    assert replayed == saved.expected


def test_saved_recordings_cover_every_verdict():
    verdicts = {replays.read(file).expected["verdict"] for file in verify_replays.REPLAYS.glob("*.json.gz")}
    assert verdicts == {"good", "failed", "unknown"}
