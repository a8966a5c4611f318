"""Draw one scene (an event on one machine) as SVG: the managers' Raft logs with their indices and terms, and the
messages between the managers. A manager's "state" is a letter that stands for the swarm objects in its log.
"""

from collections.abc import Callable, Iterator
from functools import partial
from itertools import pairwise

from swarmdrill._internal.base.events import SeenLog
from swarmdrill._internal.base.languages import translated
from swarmdrill._internal.base.messages import Message, as_message, message
from swarmdrill._internal.reports.timeline import scenes
from swarmdrill._internal.reports.timeline.drawing import SvgBox, state_colour
from swarmdrill._internal.reports.timeline.scenes import DOWN_ROLES, EngineRole, RunScene, ScenarioTimeline
from swarmdrill._internal.reports.timing_chart import WIDTH, load_picture_template

# The x positions of the columns, and the sizes, in pixels.
NAME_X, ROLE_X, STATE_X, LOG_X = 70, 145, 305, 345
MAX_LOG_WIDTH, ROW_HEIGHT, BOX_HEIGHT = 560, 46, 24


def render_scene_svg(timeline: ScenarioTimeline, scene: RunScene, caption: Message, language: str) -> str:
    """Render a scene. All scenes of a timeline share one size and scale, so that they can be shown in sequence."""
    translate = partial(translated, language=language)
    manager_logs = [(each.machine, each.after.log) for each in timeline.scenes if each.after.log]
    longest_log = max([1, *(log.last_index for _, log in manager_logs)])
    entry_width = MAX_LOG_WIDTH / longest_log
    managers = sorted({name for name, _ in manager_logs})
    row_tops = {name: 32 + ROW_HEIGHT * row for row, name in enumerate(managers)}
    boxes: list[SvgBox] = []
    texts: list[tuple[float, float, str]] = [  # (x, y, text), starting with the column headings
        (STATE_X - 2, 20, translate(message("state"))),
        (LOG_X, 20, translate(message("its own log"))),
    ]
    descriptions = []  # the picture's text alternative, one part per manager
    for name, top in row_tops.items():
        machine = scene.machines[name]
        role = translate(as_message(machine.role))
        if machine.term and machine.role not in (*DOWN_ROLES, EngineRole.RUNS):  # only a member of Raft has a term
            role = translate(message("{role}, term {term}", role=machine.role, term=machine.term))
        texts.append((NAME_X, top + 16, name))
        boxes.append(SvgBox(ROLE_X, top, STATE_X - ROLE_X - 8, BOX_HEIGHT, machine.role.name.lower(), (role,)))
        if machine.state_letter:
            fill = state_colour(machine.state_letter)
            boxes.append(SvgBox(STATE_X, top, BOX_HEIGHT, BOX_HEIGHT, "state", (machine.state_letter,), fill))
        if machine.log:
            boxes += _term_boxes(machine.log, top, entry_width, translate)
            log_end_x = round(LOG_X + machine.log.last_index * entry_width)
            texts.append((log_end_x + 5, top + 16, str(machine.log.last_index)))
        descriptions.append(f"{name}: {role} {machine.state_letter} {machine.log.last_index if machine.log else ''}")
    arrows = [  # from the middle of the sender's boxes to the middle of the receiver's
        (row_tops[sender] + BOX_HEIGHT // 2, row_tops[receiver] + BOX_HEIGHT // 2)
        for sender, receiver in _senders_and_receivers(scene)
        if sender != receiver and sender in row_tops and receiver in row_tops
    ]
    return load_picture_template("logs.svg", language).render(
        title=translate(caption),
        description="; ".join(descriptions),
        boxes=boxes,
        texts=texts,
        arrows=arrows,
        is_refusal=scene.kind in ("refused", "ignored"),  # the fate of a vote request
        highlighted_top=row_tops.get(scene.machine),
        width=WIDTH,
        height=24 + ROW_HEIGHT * len(row_tops),
    )


def _term_boxes(log: SeenLog, top: int, entry_width: float, translate: Callable[[Message], str]) -> Iterator[SvgBox]:
    # `log.terms` has (first index, term) pairs. The index is 0 if only the engine's startup line is known.
    past_the_end = (log.last_index + 1, 0)
    for (first, term), (next_first, _) in pairwise([*log.terms, past_the_end]):
        last = next_first - 1
        offset = max(first - 1, 0)  # the number of entries before this term
        full_label = message("term {term}: {first} to {last}", term=term, first=first, last=last)
        labels = [full_label, message("term {term}", term=term)]
        if first == 0:
            labels = [message("at startup: up to term {term}", term=term)]
        # Borrow two role styles only for their colours, so that consecutive terms alternate.
        style = "follower" if term % 2 else "runs"
        texts = (*map(translate, labels), str(term))  # the box shows the first one that fits
        yield SvgBox(LOG_X + offset * entry_width, top, (last - offset) * entry_width, BOX_HEIGHT, style, texts)


def _senders_and_receivers(scene: RunScene) -> list[tuple[str, str]]:
    """Return a pair for each of the scene's messages: vote requests, their answers, or the leader's entries."""
    if scene.kind == "candidate":
        return [(scene.machine, name) for name, each in scene.machines.items() if each.role not in DOWN_ROLES]
    is_sampled_follower = scene.kind == scenes.SAMPLE_KIND and scene.after.role is EngineRole.FOLLOWER
    is_catching_up = is_sampled_follower and scene.before.state_letter  # it had a state, and now has newer entries
    if scene.kind == "conflict" or is_catching_up:  # in a conflict, the leader's entries replace the follower's
        return [(leader, scene.machine) for leader in scenes.find_raft_leaders(scene.machines)]
    return [(scene.machine, scene.peer)]  # such as a vote; an event without a peer gets no arrow
