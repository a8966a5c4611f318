"""Caption the scenes of a timeline. A scene is one event on one machine, such as a won election."""

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.reports.timeline import scenes
from swarmdrill._internal.reports.timeline.scenes import DOWN_ROLES, EngineRole, RunScene, ScenarioTimeline


def caption_scenes(timeline: ScenarioTimeline, kinds: tuple[str, ...] = ()) -> list[tuple[RunScene, Message]]:
    """Return the scenes since the scenario began that have a caption, each with its caption. `kinds` filters them."""
    captioned = []
    for scene in timeline.scenes:
        if scene.at < timeline.start_event.at or (kinds and scene.kind not in kinds):
            continue
        if caption := _describe_action(scene) or _describe_raft_event(scene):
            captioned.append((scene, message("{machine}: {what}", machine=scene.machine, what=caption)))
    return captioned


def _describe_action(scene: RunScene) -> Message | None:
    match scene.kind:
        case "down":
            return message("Docker was stopped")
        case "killed" if scene.before.engine_role not in DOWN_ROLES:
            return message("its engine is killed")
        case "panic" if scene.before.engine_role not in DOWN_ROLES:
            return message("its engine panics")
        case "backup":
            return message("a backup is taken")
        case "restore":
            return message("a backup is copied back")
    return _describe_state_change(scene) if scene.kind == scenes.SAMPLE_KIND else None


def _describe_state_change(scene: RunScene) -> Message | None:
    """Describe a new state: a letter (A, B, ...) that stands for the swarm objects in the machine's Raft log."""
    before, after = scene.before, scene.after
    if before.log and not after.log:
        return message("has no readable log")
    if not after.state_letter or after.state_letter == before.state_letter:
        return None
    leaders = scenes.find_raft_leaders(scene.machines)
    if before.state_letter and after.role is EngineRole.FOLLOWER and len(leaders) == 1:
        return message(
            "gets entries from {leader}, and holds state {new} instead of {old}",
            leader=leaders[0],
            new=after.state_letter,
            old=before.state_letter,
        )
    return message("holds state {state}", state=after.state_letter)


def _describe_raft_event(scene: RunScene) -> Message | None:
    match scene.kind:
        case "start" if scene.after.log:
            last_term, entries = scenes.last_log_position(scene.after.log)
            return message("starts with {entries} entries, the last in term {term}", entries=entries, term=last_term)
        case "ignored":
            return message("ignores {other}'s vote request", other=scene.peer)
    return describe_election_event(scene.kind, scene.after.term, scene.peer)


def describe_election_event(kind: str, term: int, peer: str) -> Message | None:
    """Describe a manager's action in an election, or return None. `kind` is a lower-case `ElectionKind` name."""
    match kind:
        case "candidate":
            return message("stands for election in term {term}", term=term)
        case "voted":
            return message("votes for {other} in term {term}", other=peer, term=term)
        case "refused":
            return message("refuses to vote for {other} in term {term}", other=peer, term=term)
        case "leader":
            return message("wins the election in term {term}", term=term)
        case "stepped_down":
            return message("steps down after losing its majority")
        case "conflict":
            return message("overwrites entries in its log with the leader's")
    return None


def describe_probes(answering_count: int, probed_count: int) -> Message:
    if not probed_count:
        return message("no task is listening")
    return message("{good} of {asked} tasks answer", good=answering_count, asked=probed_count)
