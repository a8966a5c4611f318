"""Autolock: management commands on a locked manager, and searching files for its keys."""

from base64 import b64decode, b64encode

import pytest

from fakes.clock import install_fake_clock
from fakes.cluster import FakeRemote, cluster, machine
from fakes.engine import FakeEngine
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.shell import CommandFailed
from swarmdrill._internal.members import autolock

# An unlock key: the prefix, then 32 bytes in base64 without padding.
KEY = autolock.KEY_PREFIX + b64encode(bytes(range(100, 132))).decode().rstrip("=")


def manager_answering(status: int, stdout: str = "", stderr: str = "") -> Machine:
    """Return a machine on which every shell command has this result."""
    return machine("manager1", run=lambda _: CommandResult(status, stdout, stderr, 0.0))


def test_every_management_command_is_tried_and_refusals_are_returned() -> None:
    engine = FakeEngine("manager1")
    engine.set_reply("swarm update", (1, "Error response from daemon: Swarm is encrypted and needs to be unlocked"))
    replies = autolock.try_management_commands(machine("manager1", engine))
    assert engine.shell_commands == list(autolock.MANAGEMENT_COMMANDS)
    # Only `swarm update`, the fourth command, is refused.
    assert [reply.refused("unlock") for reply in replies] == [False, False, False, True, False]


LEADERLESS = (1, "Error response from daemon: rpc error: code = Unknown desc = The swarm does not have a leader")


def wait_for_refusal(final_answer: str | tuple[int, str]) -> str:
    """Run `wait_key_refused` on a manager that returns the key once, refuses twice, and then repeats `final_answer`."""
    engine = FakeEngine("manager1")
    first_answers = iter([KEY, LEADERLESS, LEADERLESS])
    engine.set_reply("swarm unlock-key", lambda _: next(first_answers, final_answer))
    manager = machine("manager1", engine)
    return autolock.wait_key_refused(cluster(manager, clock=Clock()), manager)


def test_wait_for_key_refusal_passes_if_the_manager_keeps_refusing(monkeypatch: pytest.MonkeyPatch) -> None:
    install_fake_clock(monkeypatch)
    assert "does not have a leader" in wait_for_refusal(final_answer=LEADERLESS)


def test_wait_for_key_refusal_fails_if_the_manager_returns_the_key_again(monkeypatch: pytest.MonkeyPatch) -> None:
    install_fake_clock(monkeypatch)
    with pytest.raises(ConditionNotMet, match="does not return the key"):
        wait_for_refusal(final_answer=KEY)


@pytest.mark.parametrize("preceding_bytes", range(6))
def test_key_is_found_at_every_base64_alignment(preceding_bytes: int) -> None:
    """The base64 form of the key depends on the number of preceding bytes, modulo 3."""
    raw_key = b64decode(KEY.removeprefix(autolock.KEY_PREFIX) + "=")
    arbitrary_prefix = b"\x08\x01\x12\x20\xff\xfe"[:preceding_bytes]
    text = b64encode(arbitrary_prefix + raw_key + b"\x1a\x18 and a nonce").decode()
    matches = [encoding for encoding in autolock.key_encodings(KEY) if encoding in text]
    assert len(matches) == 1


def test_plain_key_matches_only_its_own_encodings() -> None:
    assert any(encoding in KEY for encoding in autolock.key_encodings(KEY))
    assert not any(encoding in KEY for encoding in autolock.key_encodings(autolock.WRONG_KEY))


@pytest.mark.parametrize(
    ("status", "stdout", "files"),
    [(0, "/b/a\n/b/c\n", ("/b/a", "/b/c")), (1, "", ())],
    ids=["grep finds two files", "grep finds none"],
)
def test_key_search_lists_files_without_putting_the_key_on_the_command_line(
    status: int, stdout: str, files: tuple[str, ...]
) -> None:
    manager = manager_answering(status, stdout)
    assert autolock.files_containing_key(manager, "/b", KEY) == files
    assert isinstance(manager.remote, FakeRemote)
    assert not any(encoding in manager.remote.commands[0] for encoding in autolock.key_encodings(KEY))


def test_failed_key_search_is_a_lab_failure() -> None:
    manager = manager_answering(status=2, stderr="grep: /b: No such file or directory")
    with pytest.raises(LabBroken, match="manager1 cannot search /b"):
        autolock.files_containing_key(manager, "/b", KEY)


def test_log_key_digest_is_returned_or_the_failure_raised() -> None:
    assert autolock.raft_key_digest(manager_answering(status=0, stdout="4711  -\n")) == "4711"
    with pytest.raises(CommandFailed):
        autolock.raft_key_digest(manager_answering(status=1))
