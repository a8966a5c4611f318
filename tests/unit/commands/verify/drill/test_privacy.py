"""`verify --drill` keeps a real backup's data out of events, observations and errors: it goes only to a private log."""

import stat
from types import SimpleNamespace

import pytest

from swarmdrill._internal.base import events, trace
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message, quoted
from swarmdrill._internal.commands.verify.drill import run
from swarmdrill._internal.commands.verify.drill.privacy import Concealer, PrivateLog, paraphrase_error
from swarmdrill._internal.commands.verify.drill.recording import BackupPolicy
from swarmdrill._internal.judge.attribution import DockerFailure, LabHealth, MachineHealth
from swarmdrill._internal.judge.observation import Baseline, MachineReport, Member, Observation, ProbeResult, Service
from swarmdrill._internal.judge.recording import Checkpoint, Recording, read_recordings

# Private data from the backup. Tests detect a leak by searching for "4111".
PRIVATE = "alice's card 4111"


@pytest.fixture
def log(tmp_path, monkeypatch):
    """Yield a private log that filters all events.

    After `start_diverting`, it stores the events' text, and hides it from subscribers. Only the names given to the
    `Concealer` are public.
    """
    monkeypatch.setattr("shutil.disk_usage", lambda _: SimpleNamespace(free=10**11))
    log = PrivateLog(tmp_path, Concealer(["manager1", "shop_db"]))
    with log.filtering_events():
        yield log


@pytest.fixture
def published_events():
    """Yield the list of events that subscribers receive."""
    seen = []
    unsubscribe = trace.TRACE.subscribe(seen.append)
    yield seen
    unsubscribe()


def emit_private_events():
    """Emit a command, an observation, a wait and a failed step, each of which contains private data."""
    trace.emit_command_finished(
        "manager1", f"echo {PRIVATE}", exit_status=1, stdout=PRIVATE, stderr=PRIVATE, duration=1
    )
    trace.observe(message("engine log"), PRIVATE)
    trace.emit_waiting(message("{service} runs", service="shop_db"), quoted(PRIVATE), 1)
    with trace.step("restore"):
        trace.fail_step(message("{machine}: {lines:;}", machine="manager1", lines=[quoted(PRIVATE), PRIVATE]))


def test_events_are_complete_until_the_backup_enters_the_lab(log, published_events):
    """`start_diverting` has not been called, as in a lab that has no private data yet, so nothing is hidden."""
    emit_private_events()
    # The events are the command, the observation, the wait, and the step's start (which has no data) and end.
    assert [PRIVATE in repr(each) for each in published_events] == [True, True, True, False, True]


def test_output_goes_only_to_the_private_log(log, published_events):
    log.start_diverting()
    emit_private_events()
    # The command and the observation are withheld. The other events are published without their private text.
    assert [type(each) for each in published_events] == [events.Waiting, events.StepStarted, events.StepFinished]
    assert "4111" not in repr([(each, each.message.record()) for each in published_events])
    waiting, _, step_finished = published_events
    assert waiting.what == "shop_db runs"
    assert step_finished.error.startswith("manager1: (see the private log)")
    assert log.path.read_text().count(PRIVATE) == 6  # the command 3 times, the observation once, the step twice
    assert stat.S_IMODE(log.path.stat().st_mode) == 0o600


def test_concealed_recording_has_no_private_text_and_can_still_be_replayed():
    observation = Observation(
        {"manager1": MachineReport(manager=True, running=True, node_id="id1", error=PRIVATE, nested=PRIVATE)},
        leader="manager1",
        members=(Member("id1", PRIVATE, "ready", "active", "reachable"),),
        services={"shop_db": Service("replicated", 1, error=f"task: non-zero exit (1): {PRIVATE}")},
        probes={PRIVATE: ProbeResult(0, 1, {"manager1": f"another answer: {PRIVATE}"})},
        scheduling=message("{machine}: {line}", machine="manager1", line=PRIVATE),
        unread={"raft": quoted(PRIVATE)},
    )
    health = LabHealth((MachineHealth("manager1", silent=PRIVATE),), (DockerFailure(PRIVATE),), (PRIVATE,))
    recording = Recording((Checkpoint(message("restore"), Baseline(Observation({})), observation, ()),), health)
    text = Concealer(["manager1", "shop_db"]).conceal_record(recording).dump()
    assert "4111" not in text
    replayed = read_recordings(f"[{text}]".encode())[0].checkpoints[0].observation
    assert replayed.eligible_machines == ["manager1"]
    # The error is paraphrased: "non-zero exit" keeps its meaning, and the private text is dropped.
    assert replayed.services["shop_db"].error == "its program exited with an error"


def restore_failing_with(fail, log, monkeypatch, tmp_path):
    """Run a restore whose first action is replaced by the function `fail`, and return its outcome."""
    monkeypatch.setattr(run.machines, "create_empty_machines", fail)
    request = SimpleNamespace(private_log=log, storage=[tmp_path], watched_files=(), starts_bare=True)
    return run.restore_real_backup(request, cluster=None, client=None)


@pytest.mark.parametrize(
    "error",
    [
        pytest.param(LabBroken(message("{name}: {why}", name="manager1", why=PRIVATE), PRIVATE), id="lab failure"),
        pytest.param(UsageProblem(quoted(PRIVATE)), id="bad request"),
        pytest.param(KeyError(PRIVATE), id="unexpected error"),
    ],
)
def test_error_text_goes_to_the_private_log_and_not_into_the_outcome(log, monkeypatch, tmp_path, error):
    def fail(*_):
        raise error

    outcome = restore_failing_with(fail, log, monkeypatch, tmp_path)
    judgement = outcome.evidence.judge(BackupPolicy())
    assert judgement.verdict == "unknown"
    assert bool(outcome.bad_request) is isinstance(error, UsageProblem)
    assert "4111" not in repr(outcome) + repr(judgement) + outcome.evidence.dump(BackupPolicy())
    assert "4111" in log.path.read_text()


def test_keyboard_interrupt_is_raised_without_its_chained_error(log, monkeypatch, tmp_path):
    """A traceback would print the chained error, and with it the private data."""

    def fail(*_):
        raise KeyboardInterrupt from ValueError(PRIVATE)

    with pytest.raises(KeyboardInterrupt) as raised:
        restore_failing_with(fail, log, monkeypatch, tmp_path)
    assert raised.value.__cause__ is None
    assert raised.value.__context__ is None


@pytest.mark.parametrize(
    ("output", "paraphrase"),
    [
        ("Fatal: wrong password or no key found", "the password or key is wrong"),
        ("gzip: stdin: unexpected end of file", "the backup is damaged"),
        ("gzip: shop.sql: No space left on device", ""),
        ('failed to resolve reference "registry.example.com/shop:1": failed to do request', "its image is missing"),
        ('ERROR:  invalid input syntax for type integer: "alice"', ""),  # an unknown error has no paraphrase
    ],
)
def test_known_errors_are_paraphrased(output, paraphrase):
    assert paraphrase_error(output) == paraphrase
