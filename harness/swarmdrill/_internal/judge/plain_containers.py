"""Decide whether the plain containers that ran in the baseline run again, on the same machine and by the same name."""

from collections.abc import Iterable, Iterator

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.judge.container_model import REMOVED, PlainContainer
from swarmdrill._internal.judge.observation import STABLE_SECONDS, Baseline, Observation
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.results import NotChecked

# Docker starts a container on an overlay only after its node has joined the swarm, and allows 20 s for the attachment.
_STOPPED_SECONDS = 30
_OVERLAY_ADVICE = message(
    "Docker tries only once to start a container on an overlay network, whatever its restart policy. End the "
    "procedure with `docker start NAME`, retried until the node is ready and active, or make the container a service."
)


def is_stable(container: PlainContainer, min_seconds: float = STABLE_SECONDS) -> bool:
    """Whether it has run for `min_seconds`, and for well longer than before its last crash."""
    if container.crashed_after:
        min_seconds = max(min_seconds, container.crashed_after + STABLE_SECONDS)
    return container.state == "running" and container.seconds >= min_seconds


def check_plain_containers(baseline: Baseline, now: Observation) -> Iterator[Reason | NotChecked]:
    """Each container that ran with the restart policy `always` or `unless-stopped` runs again, and stays up."""
    for old, new in _pair_with_baseline(baseline, now):
        if not old.must_run:
            continue
        what = message("The container {name} on {machine}", name=old.name, machine=old.machine)
        host = now.hosts.get(old.machine)
        if not is_stable(old):
            yield NotChecked(what, message("It did not stay up in the baseline"))
        elif new is None:
            if not host or host.running is not False:  # `check_engines` reports a stopped engine
                yield now.report_unread(what, "containers")
        elif new.excused:
            if new.state == REMOVED:
                yield NotChecked(what, message("The lab destroyed it or its node"))
            elif new.state != "running":
                why = message("It was not running after the lab restarted Docker: {why}", why=_describe_state(new))
                yield NotChecked(what, why)
        elif not is_stable(new, baseline.stable_seconds):
            yield _report_failure(new, now)


def find_container_warnings(baseline: Baseline, observations: Iterable[Observation]) -> Iterator[Reason]:
    """Warn of the containers with any other restart policy that ran in the baseline, but not when last seen."""
    latest: dict[PlainContainer, PlainContainer] = {}
    for observation in observations:
        latest |= {old: new for old, new in _pair_with_baseline(baseline, observation) if new and not new.excused}
    for old, new in latest.items():
        if is_stable(old) and not old.must_run and new.state != "running":
            text = message(
                "The container {name} on {machine}, with the restart policy `{policy}`, no longer runs: {why}",
                name=new.name,
                machine=new.machine,
                policy=old.restart_policy,
                why=_describe_state(new),
            )
            yield Reason(
                Cause.CONTAINER_NOT_RESTARTED, text, new.machine, evidence=(text,), subject=f"container/{new.name}"
            )


def _pair_with_baseline(baseline: Baseline, now: Observation) -> Iterator[tuple[PlainContainer, PlainContainer | None]]:
    """Yield each container of the baseline with its namesake; None if its machine was not read."""
    current = {(container.machine, container.name): container for container in now.containers or ()}
    for old in baseline.seen.containers or ():
        yield old, current.get((old.machine, old.name))


def _report_failure(container: PlainContainer, now: Observation) -> Reason:
    text = message(
        "The container {name} on {machine} no longer runs: {why}",
        name=container.name,
        machine=container.machine,
        why=_describe_state(container),
    )
    if container.state == "running" and not container.crashed_after:
        text = message(
            "The container {name} on {machine} is not stable yet", name=container.name, machine=container.machine
        )
    node_id = now.hosts[container.machine].node_id
    is_node_ready = any(member.id == node_id and member.is_ready for member in now.members or ())
    may_recover = container.state in ("running", "restarting") or not is_node_ready
    return Reason(
        Cause.CONTAINER_DOWN,
        text,
        container.machine,
        evidence=(text,),
        subject=f"container/{container.name}",
        final_after=None if may_recover else _STOPPED_SECONDS,
        # Always set, so that it is also given when a backup has caused the failure.
        specific_advice=_OVERLAY_ADVICE if "attach" in container.error else Cause.CONTAINER_DOWN.advice,
    )


def _describe_state(container: PlainContainer) -> Message:
    if container.state == REMOVED:
        return message("it was removed")
    if container.state in ("restarting", "running"):
        return message("it keeps restarting")
    if container.error:
        return message("Docker could not start it: {error}", error=container.error)
    if container.state == "exited":
        return message("it exited with status {status}", status=container.exit_code)
    return message("its state is `{state}`", state=container.state)
