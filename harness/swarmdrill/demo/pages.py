"""A page of a story, in one language, and how a terminal shows it."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from enum import StrEnum

from swarmdrill.base.messages import Message, as_message, said
from swarmdrill.base.text import aligned, wrapped
from swarmdrill.report.chronicle.captions import probes_told
from swarmdrill.report.chronicle.scenes import DOWN, EngineRole, Machines, MachineState

INDENT, TABLE = "   ", "   | "
_NOTHING = "-"


class PageKind(StrEnum):
    """What a page is for. The value is the mark before its heading: ASCII, which every terminal draws alike."""

    TITLE = "=="
    STEP = ">>"
    RESULT = "  "
    QUESTION = "??"
    ANSWER = "=>"
    ENDING = "##"


@dataclass(frozen=True)
class Page:
    """What is told at a time.

    Args:
        prose: sentences, which may be wrapped. `lines` are commands and output, which stay as they are.
        table: a row of headings and one for each machine, or nothing; `legend` explains its new letters.
        choices: of a question. The next answer's `solution` is the number of the right one; 0: nobody can tell.
        step: the number of the step that it belongs to, from 1.
        machines: what each is by then; `states` says what their letters stand for.
    """

    kind: PageKind
    heading: str = ""
    prose: tuple[str, ...] = ()
    lines: tuple[str, ...] = ()
    table: tuple[tuple[str, ...], ...] = ()
    legend: tuple[str, ...] = ()
    choices: tuple[str, ...] = ()
    solution: int = 0
    step: int = 0
    machines: Machines = field(default_factory=dict)
    states: Mapping[str, Message] = field(default_factory=dict)

    def text(self, width: int) -> Iterator[str]:
        """Its lines for a terminal of so many columns."""
        room = max(width - len(INDENT), 20)
        if self.heading:
            first, *more = wrapped(
                f"{self.heading}  [s{self.step}]" if self.kind is PageKind.STEP else self.heading, room
            )
            yield from ("", f"{self.kind} {first}", *(INDENT + line for line in more))
        choices = [f"{number}) {choice}" for number, choice in enumerate(self.choices, 1)]
        yield from (INDENT + line for each in (*self.prose, *choices) for line in wrapped(each, room))
        yield from (INDENT + line for line in self.lines)
        if self.table:
            yield from (TABLE + line for line in (*aligned(self.table), *self.legend))

    def marked(self, choice: int) -> Message | None:
        """Whether a choice was right, by this answer; None where nothing was chosen, or nobody can tell."""
        if not (choice and self.solution):
            return None
        if choice == self.solution:
            return said("You chose {choice}, which is correct.", choice=choice)
        return said("You chose {choice}; in this run it was {solution}.", choice=choice, solution=self.solution)


def facts_of(machine: MachineState) -> dict[Message, Message | str]:
    """What a room wants to know of a machine, by the name of each fact."""
    log, look = machine.log, machine.look
    has_term = machine.term and machine.role not in (*DOWN, EngineRole.RUNS, EngineRole.UNKNOWN)
    is_reached = look is not None and look.runs is not None
    return {
        said("engine"): as_message(machine.role),
        said("term"): str(machine.term) if has_term else _NOTHING,
        said("last index"): str(log.last_index) if log else _NOTHING,
        said("committed"): str(log.commit) if log else _NOTHING,
        said("state"): (machine.state or "?") if log else _NOTHING,
        said("backup"): " ".join(each or "?" for each in machine.copies) or _NOTHING,
        said("tasks"): str(look.tasks) if look and is_reached else _NOTHING,
        said("probes"): probes_told(*look.probes) if look and look.probes[1] else _NOTHING,
    }
