"""One scene as SVG: the managers' logs side by side, with their indices and terms, and who speaks to whom."""

from collections.abc import Callable, Iterator
from functools import partial
from itertools import pairwise

from swarmdrill.base.events import SeenLog
from swarmdrill.base.languages import translated
from swarmdrill.base.messages import Message, as_message, said
from swarmdrill.report.chronicle.drawing import DrawnBox, colour_of
from swarmdrill.report.chronicle.scenes import DOWN, LOOK, Chronicle, EngineRole, RunScene, leaders_of
from swarmdrill.report.timeline import WIDTH, picture

# In pixels: where names, roles, states and logs begin, and how long the longest log is.
NAME, ROLE, STATE, LOG, LONGEST, ROW, HIGH = 70, 145, 305, 345, 560, 46, 24


def scene_svg(chronicle: Chronicle, scene: RunScene, caption: Message, language: str) -> str:
    """The picture. All of a chronicle have one size and one scale, so that they can be shown one after the other."""
    say = partial(translated, language=language)
    logs = [(each.machine, each.now.log.last_index) for each in chronicle.scenes if each.now.log]
    scale = LONGEST / max([1, *(index for _, index in logs)])
    tops = {name: 32 + ROW * at for at, name in enumerate(sorted({name for name, _ in logs}))}
    boxes: list[DrawnBox] = []
    texts: list[tuple[float, float, str]] = [(STATE - 2, 20, say(said("state"))), (LOG, 20, say(said("its own log")))]
    told = []
    for name, top in tops.items():
        one = scene.machines[name]
        has_term = one.term and one.role not in (*DOWN, EngineRole.RUNS)
        role = say(said("{role}, term {term}", role=one.role, term=one.term) if has_term else as_message(one.role))
        texts.append((NAME, top + 16, name))
        boxes.append(DrawnBox(ROLE, top, STATE - ROLE - 8, HIGH, one.role.name.lower(), (role,)))
        if one.state:
            boxes.append(DrawnBox(STATE, top, HIGH, HIGH, "state", (one.state,), colour_of(one.state)))
        if one.log:
            boxes += _entries(one.log, top, scale, say)
            texts.append((round(LOG + one.log.last_index * scale) + 5, top + 16, str(one.log.last_index)))
        told.append(f"{name}: {role} {one.state} {one.log.last_index if one.log else ''}")
    arrows = [
        (tops[one] + 12, tops[other] + 12) for one, other in _sent(scene) if one != other and {one, other} <= {*tops}
    ]
    return picture("logs.svg", language).render(
        title=say(caption),
        description="; ".join(told),
        boxes=boxes,
        texts=texts,
        arrows=arrows,
        is_refusal=scene.kind in ("refused", "ignored"),
        acts=tops.get(scene.machine),
        width=WIDTH,
        height=24 + ROW * len(tops),
    )


def _entries(log: SeenLog, top: int, scale: float, say: Callable[[Message], str]) -> Iterator[DrawnBox]:
    """A box for the entries of each term."""
    for (first, term), (following, _) in pairwise([*log.terms, (log.last_index + 1, 0)]):
        last, before = following - 1, max(first - 1, 0)
        whole = said("term {term}: {first} to {last}", term=term, first=first, last=last)
        labels = (
            (whole, said("term {term}", term=term)) if first else (said("at startup: up to term {term}", term=term),)
        )
        style = "follower" if term % 2 else "runs"
        yield DrawnBox(LOG + before * scale, top, (last - before) * scale, HIGH, style, (*map(say, labels), str(term)))


def _sent(scene: RunScene) -> list[tuple[str, str]]:
    """From whom to whom something goes: a request for votes, an answer to that, or the leader's entries."""
    if scene.kind == "candidate":
        return [(scene.machine, name) for name, each in scene.machines.items() if each.role not in DOWN]
    if scene.kind == "conflict" or (
        scene.kind == LOOK and scene.now.role is EngineRole.FOLLOWER and scene.before.state
    ):
        return [(leader, scene.machine) for leader in leaders_of(scene.machines)]
    return [(scene.machine, scene.other)]
