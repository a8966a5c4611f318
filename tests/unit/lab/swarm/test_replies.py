"""Classification of docker client results as success, refusal, no answer or client failure.

The texts were recorded on labs with 20.10.24, 26.1.5 and 28.5.2: with dockerd stopped, killed (also during a call) or
frozen by SIGSTOP, with two of three managers frozen, and with a machine killed during a call. The host's client was
28.2.2, connected through the socket tunnel.

A refusal is a `Reply`, whose `or_raise` raises EngineRefused. No answer raises DaemonSilent, and a client failure
DockerClientFailed. ClientKilled is a DockerClientFailed. EngineSilent covers both DaemonSilent and ClientKilled.
"""

import copy
import pickle
from collections.abc import Callable

import pytest

from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.lab.swarm.replies import (
    DAEMON_ERROR_PREFIX,
    NO_ANSWER_PATTERNS,
    ClientKilled,
    DaemonError,
    DaemonSilent,
    DockerClientFailed,
    EngineError,
    EngineRefused,
    EngineSilent,
    Reply,
    classify_reply,
    is_leaderless_error,
    is_no_answer_error,
    short_error,
)

NO_LEADER = (
    "Error response from daemon: rpc error: code = Unknown desc = The swarm does not have a leader. "
    "It's possible that too few managers are online. Make sure more than half of the managers are online."
)
JOIN_TOKEN = f"SWMTKN-1-{'a' * 50}-{'b' * 25}"
# In both tables, each key names a situation, and its value is what the client prints on stderr.
REFUSALS = {
    "a failed update": "service update paused: update paused due to failure or early termination of task x",
    "a service that is not there": "no such service: nosuch",
    "a task that is not there, 20.10": "Error: No such task: nosuch",
    "a task that is not there": "Error response from daemon: task nosuch not found",
    "already in a swarm": 'Error response from daemon: This node is already part of a swarm. Use "docker swarm leave"',
    "no quorum": NO_LEADER,
    "no quorum, the daemon times out": (
        "Error response from daemon: rpc error: code = DeadlineExceeded desc = context deadline exceeded"
    ),
    "the quorum goes during a call": (
        "Error response from daemon: rpc error: code = Unknown desc = "
        "raft: failed to process the request: node lost leader status"
    ),
    "the leader does not answer": (
        "Error response from daemon: rpc error: code = Unavailable desc = connection error: desc = "
        '"transport: Error while dialing dial tcp 10.213.0.12:2377: i/o timeout"'
    ),
    "the connection to the leader broke": (
        "Error response from daemon: rpc error: code = Unavailable desc = error reading from server: unexpected EOF"
    ),
    "a join in the background": "Error response from daemon: Timeout was reached before node joined.",
    "a container that is not there, 20.10": "Error: No such container: nosuch",
    "an unlock of an unlocked swarm": "Error: swarm is not locked",
    "the key of a swarm without auto-lock": "no unlock key is set",
    "an unlock outside of a swarm": "Error: This node is not part of a swarm",
}
SOCKET = "http://%2Ftmp%2Fswarmdrill-x%2F1%2Fmanager3%2Fengine.sock/v1.50/nodes"
CONNECTION_ERRORS = {
    "stopped or killed": (
        "Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?"
    ),
    "stopped or killed, through the tunnel": f'error during connect: Get "{SOCKET}": EOF',
    "a socket of somebody else": "permission denied while trying to connect to the Docker daemon socket",
    "killed during a call": "unexpected EOF",
    "docker info of 20.10 without a daemon": (
        'template: :1:7: executing "" at <.Swarm>: reflect: '
        "indirection through nil pointer to embedded struct field Info"
    ),
    "29, from public reports": (
        "failed to connect to the docker API at unix:///var/run/docker.sock; check if the path is correct and if the "
        "daemon is running: dial unix /var/run/docker.sock: connect: no such file or directory"
    ),
    "the client times out": "context deadline exceeded",
    "no client": "bash: line 1: docker: command not found",
    "no client under timeout(1)": "timeout: failed to run command 'docker': No such file or directory",
}


def classify(
    stderr: str, *, command: str = "node ls", status: int = 1, stdout: str = "", seconds: float = 0.1
) -> Reply:
    """Classify the result of `docker COMMAND` on manager1, which took `seconds` and had a timeout of 30 s."""
    return classify_reply("manager1", command, status, stdout, stderr, seconds, timeout_seconds=30)


@pytest.mark.parametrize("stderr", REFUSALS.values(), ids=REFUSALS.keys())
def test_daemon_error_is_a_refusal(stderr: str) -> None:
    reply = classify(stderr)
    assert reply.refused(stderr)
    assert not reply.succeeded
    with pytest.raises(EngineRefused) as raised:
        reply.or_raise()
    assert raised.value.stderr == stderr
    assert isinstance(raised.value, ConditionNotMet)
    assert not isinstance(raised.value, LabBroken)


@pytest.mark.parametrize("stderr", CONNECTION_ERRORS.values(), ids=CONNECTION_ERRORS.keys())
def test_connection_error_is_a_broken_lab(stderr: str) -> None:
    with pytest.raises(EngineSilent) as raised:
        classify(f"{stderr}\n")
    assert raised.value.stderr == stderr
    assert isinstance(raised.value, LabBroken)
    assert not isinstance(raised.value, AssertionError)


@pytest.mark.parametrize(
    "stderr",
    [
        "",
        '"docker service ps" requires at least 1 argument.',
        "open x.yml: no such file or directory",
        'context "x": context not found',
    ],
    ids=["no output", "missing argument", "missing file", "unknown context"],
)
def test_failure_without_a_daemon_error_is_a_client_failure(stderr: str) -> None:
    with pytest.raises(DockerClientFailed) as raised:
        classify(stderr)
    assert not isinstance(raised.value, AssertionError | EngineError)


@pytest.mark.parametrize(("status", "stderr"), [(125, "unknown flag: --x"), (2, "runtime/cgo: pthread_create failed")])
def test_usage_error_or_crash_is_a_client_failure(status: int, stderr: str) -> None:
    with pytest.raises(DockerClientFailed, match=stderr):
        classify(stderr, status=status)


def test_exit_status_of_a_container_is_passed_on_except_125() -> None:
    """`docker run` reserves 125 for its own errors."""
    assert classify("ls: cannot access", command="exec web ls /x", status=2, seconds=2).exit_status == 2
    with pytest.raises(DockerClientFailed):
        classify("unknown flag: --bad", command="run --bad web", status=125, seconds=2)


def test_every_no_answer_pattern_is_recognised() -> None:
    for pattern in NO_ANSWER_PATTERNS:
        assert is_no_answer_error(f"x: {pattern.error_text} y"), pattern.error_text


def test_stdout_is_classified_if_stderr_is_empty() -> None:
    with pytest.raises(EngineSilent):
        classify("", stdout="error during connect: EOF")


# timeout(1) exits with 124, or with 137 if it had to send SIGKILL.
@pytest.mark.parametrize("status", [124, 137])
def test_timeout_exit_status_after_the_time_limit_counts_as_unanswered(status: int) -> None:
    with pytest.raises(EngineSilent, match="manager1: docker node ls: no answer within 30 s"):
        classify("", status=status, seconds=30.1)


def test_timeout_exit_status_before_the_time_limit_is_attributed_to_the_container() -> None:
    """After 2 of 30 s, swarmdrill's own timeout cannot have fired, so the status is that of the executed command."""
    assert classify("", command="exec web timeout 1 cat", status=124, seconds=2).exit_status == 124
    in_a_container = classify("", command="exec web sh -c 'kill -9 $$'", status=137, seconds=2)
    assert in_a_container.exit_status == 137


@pytest.mark.parametrize("status", [137, -9], ids=["SIGKILL seen by a shell", "SIGKILL seen by subprocess"])
def test_killed_client_is_a_client_failure(status: int) -> None:
    """The kernel kills clients when the host runs out of memory, which is no evidence about Docker."""
    with pytest.raises(DockerClientFailed, match="manager1: docker node ls: signal 9 ended the client"):
        classify("Killed", status=status, seconds=2)


def test_error_text_lists_the_daemon_error_before_client_notices() -> None:
    notice = "Since --detach=false was not specified, tasks will be created in the background."
    with pytest.raises(EngineRefused) as raised:
        classify(f"{notice}\n{NO_LEADER}").or_raise()
    assert str(raised.value).splitlines() == [f"manager1: docker node ls: {NO_LEADER}", notice]


def test_output_of_a_successful_command_is_not_classified() -> None:
    reply = classify("WARNING: error during connect", status=0, stdout=f"{CONNECTION_ERRORS['stopped or killed']}\n")
    assert reply.succeeded
    assert reply.or_raise().startswith("Cannot connect")


def test_reply_is_described_in_one_line() -> None:
    assert str(classify("", status=0).describe()) == "manager1, docker node ls: done"
    assert str(classify(NO_LEADER).describe()).startswith("manager1, docker node ls: refused: The swarm does not have")


def test_refusal_check_ignores_case_and_is_false_for_a_successful_command() -> None:
    assert classify(NO_LEADER).refused("unrelated text", "DOES NOT HAVE A LEADER")
    assert not classify(NO_LEADER).refused("minimum")
    assert not classify("", status=0, stdout="leader").refused("leader")


@pytest.mark.parametrize("status", [1, 2, 125, 137])
def test_refusal_check_is_false_without_a_matching_message(status: int) -> None:
    """A test of an outdated join token must not pass because of a signal or an unrelated error."""
    assert not classify("Error response from daemon: no room", status=status).refused("fingerprint", "invalid")


def test_join_token_is_redacted_in_the_reply() -> None:
    """A failed scenario can show a reply in pytest's traceback, where the redaction of trace events does not apply."""
    reply = classify("", command=f"swarm join --token {JOIN_TOKEN} 10.213.0.11:2377", status=0, seconds=0.1)
    part_of_token = "aaa"
    assert part_of_token not in repr(reply.describe())
    assert part_of_token not in repr(reply)


def test_join_token_is_redacted_in_the_error() -> None:
    with pytest.raises(EngineRefused) as raised:
        classify(f"{DAEMON_ERROR_PREFIX} {JOIN_TOKEN}", command=f"swarm join --token {JOIN_TOKEN} h").or_raise()
    assert JOIN_TOKEN not in str(raised.value)


@pytest.mark.parametrize(
    ("stderr", "expected"),
    [
        (
            "Error response from daemon: rpc error: code = Unknown desc = The swarm does not have a leader.\nmore\n",
            "The swarm does not have a leader.",
        ),
        ("Error response from daemon: This node is not a swarm manager.", "This node is not a swarm manager."),
        ("rpc error: code = DeadlineExceeded desc = context deadline exceeded", "context deadline exceeded"),
        ("no answer within 20 s", "no answer within 20 s"),
        ("\n\nCannot connect to the Docker daemon\n", "Cannot connect to the Docker daemon"),
        ("", "nothing"),
        (" \n", "nothing"),
    ],
    ids=["both prefixes", "daemon prefix", "gRPC prefix", "no prefix", "leading empty lines", "empty", "white space"],
)
def test_short_error_drops_client_and_grpc_prefixes(stderr: str, expected: str) -> None:
    assert short_error(stderr) == expected


@pytest.mark.parametrize(
    ("stderr", "expected"),
    [
        ("rpc error: code = Unknown desc = The swarm does not have a leader. It's possible that too few", True),
        ("This node is not a swarm manager. Manager is being prepared or has trouble connecting to the cluster.", True),
        ("rpc error: code = DeadlineExceeded desc = context deadline exceeded", True),
        ("rpc error: code = Unavailable desc = transport is closing", True),
        ("This node is not a swarm manager. Worker nodes can't be used to view or modify cluster state.", False),
        ('This node is not a swarm manager. Use "docker swarm init" or "docker swarm join"', False),
        ("Cannot connect to the Docker daemon", False),
    ],
    ids=["no leader", "manager starting", "deadline", "transport closing", "worker", "outside a swarm", "no daemon"],
)
def test_leaderless_errors_are_recognised(stderr: str, expected: bool) -> None:
    assert is_leaderless_error(f"Error response from daemon: {stderr}") is expected


def test_error_in_a_progress_stream_is_a_refusal() -> None:
    """Commands that stream progress, such as `load`, print the daemon's errors without the usual prefix."""
    assert classify("archive/tar: invalid tar header", command="load --input x", status=1, seconds=2).refused("tar")


@pytest.mark.parametrize("command", ["exec web true", "run web", "load --input x", "node ls"])
@pytest.mark.parametrize("stderr", ["", NO_LEADER], ids=["no output", "partial output"])
def test_a_killed_client_is_never_a_daemon_error(command: str, stderr: str) -> None:
    with pytest.raises(DockerClientFailed, match="signal 9") as raised:
        classify(stderr, command=command, status=-9, seconds=2)
    assert not isinstance(raised.value, DaemonError)


@pytest.mark.parametrize("status", [137, -9], ids=["SIGKILL seen by a shell", "SIGKILL seen by subprocess"])
def test_killed_client_can_be_caught_as_engine_silent(status: int) -> None:
    with pytest.raises(EngineSilent, match="signal 9") as raised:
        classify("Killed", status=status, seconds=2)
    assert not raised.value.is_connection_failure, "a killed client does not show that the daemon is gone"


def test_engine_silent_constructor_returns_a_daemon_silent_error() -> None:
    """EngineSilent is the base class to catch. Calling it directly builds its usual subclass."""
    problem = EngineSilent("manager1", "node ls", stderr="no daemon")
    assert type(problem) is DaemonSilent
    assert str(problem) == "manager1: docker node ls: no daemon"


@pytest.mark.parametrize("error_class", [EngineSilent, DaemonSilent, ClientKilled, EngineRefused])
@pytest.mark.parametrize(
    "clone", [copy.copy, copy.deepcopy, lambda error: pickle.loads(pickle.dumps(error))], ids=["copy", "deep", "pickle"]
)
def test_error_survives_copying_and_pickling(
    error_class: type[EngineError], clone: Callable[[EngineError], EngineError]
) -> None:
    original = error_class("manager1", "node ls", "no daemon\ndetails")
    cloned = clone(original)
    assert type(cloned) is type(original)
    assert str(cloned) == str(original)
    assert vars(cloned) == vars(original)


def test_a_streaming_client_that_fails_without_a_message_is_not_a_refusal() -> None:
    with pytest.raises(DockerClientFailed):
        classify("", command="load --input x", status=1, seconds=2)
