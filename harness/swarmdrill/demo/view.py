"""A story on a screen, for a room: a column for each machine, the story below, and keys for whoever shows it.

Imports the extra `board`.
"""

from collections.abc import Callable
from concurrent.futures import Future
from threading import Thread
from time import monotonic

from rich import box
from rich.table import Table
from rich.text import Text
from textual.app import App, ComposeResult
from textual.containers import VerticalScroll
from textual.events import Key
from textual.widgets import Static

from swarmdrill.base.languages import localized, spoken
from swarmdrill.base.messages import UNSAID, Message, said
from swarmdrill.demo.pages import TABLE, PageKind, facts_of
from swarmdrill.demo.player import Reel, ShownLab
from swarmdrill.report.chronicle.drawing import colour_of
from swarmdrill.report.chronicle.scenes import EngineRole, Machines, MachineState, end_of

TICK_SECONDS, PAGE_SECONDS, SHOWN_PAGES = 0.1, 4.0, 12
_BAD = "bold #ffffff on #b84a00"
_ROLES = {EngineRole.LEADER: "bold reverse", EngineRole.CRASHED: _BAD}
_KEYS = said("space: step   b: back   1-9: answer   p: play or pause   e: explain   q: quit")


class StoryScreen(App[None]):
    """Shows a reel from step `first` on. It plays by itself, `seconds` a page, unless that is None."""

    ENABLE_COMMAND_PALETTE = False
    CSS = """
    #machines { height: auto; }
    #below { height: 1fr; scrollbar-size: 0 0; }
    #keys { height: 1; background: $primary; color: auto; }
    """

    def __init__(self, reel: Reel, seconds: float | None, first: int = 0, lab: ShownLab | None = None) -> None:
        super().__init__()
        self.reel, self._lab, self._first = reel, lab, first
        self._seconds, self._plays = PAGE_SECONDS if seconds is None else seconds, seconds is not None
        self._explains = self._wants_shell = False
        self._turning: Future[bool] | None = None
        self._since, self._note = monotonic(), UNSAID
        self._drawn: Machines | None = None

    @property
    def is_waiting(self) -> bool:
        """Whether the next page is being made."""
        return self._turning is not None

    def compose(self) -> ComposeResult:
        """The machines, the story, the keys."""
        yield Static(id="machines")
        yield VerticalScroll(Static(id="story"), id="below")
        yield Static(id="keys")

    def on_mount(self) -> None:
        """Begin."""
        self._turn(lambda: self.reel.seek(self._first))
        self.set_interval(TICK_SECONDS, self._tick)

    def on_key(self, event: Key) -> None:
        """Do what a key means. Arrows up and down scroll the story."""
        key, wants_shell, self._wants_shell = event.key, self._wants_shell, False
        if key in ("up", "down", "pageup", "pagedown"):
            return
        if key == "q":
            self.exit()
        elif key == "p":
            self._plays = not self._plays
        elif key == "s" and self._lab and self._lab.shell:
            self._wants_shell, self._plays = True, False
        elif wants_shell:
            self._shell(key)
        elif not self.is_waiting:
            self._move(key)
        self._explains = key == "e" and not self._explains
        self._draw()

    def _move(self, key: str) -> None:
        if key in ("b", "left"):
            self._plays = False
            self.reel.back()
        elif key in ("space", "enter", "right") or (key.isdecimal() and self.reel.choose(int(key))):
            self._turn(self.reel.on)

    def _shell(self, key: str) -> None:
        names = {str(number): name for number, name in enumerate(self._machines(), 1)}
        if self._lab and self._lab.shell and key in names:
            with self.suspend():
                self._note = self._lab.shell(names[key])

    def _turn(self, move: Callable[[], bool]) -> None:
        """In a thread that nobody waits for: a step of a drill takes a while, and `q` has to work meanwhile."""
        turning = self._turning = Future[bool]()

        def turn() -> None:
            try:
                turning.set_result(move())
            except Exception as problem:
                turning.set_exception(problem)

        Thread(target=turn, daemon=True).start()

    def _tick(self) -> None:
        if self._turning and self._turning.done():
            self._plays &= self._turning.result()
            self._turning, self._since = None, monotonic()
            if not self.reel.pages:
                self.exit()
            self._draw()
        elif self._plays and not (self._turning or self._explains) and monotonic() - self._since >= self._seconds:
            self._turn(self.reel.on)
        if (machines := self._machines()) != self._drawn:
            self._drawn = machines
            self.query_one("#machines", Static).update(_table(machines) if machines else "")

    def _machines(self) -> Machines:
        """As they are now; on an earlier page, and in a replay, as they were."""
        if self._lab and self.reel.place + 1 == len(self.reel.pages):
            return self._lab.machines()
        return self.reel.page.machines if self.reel.place >= 0 else {}

    def _draw(self) -> None:
        story, reel = Text(), self.reel
        for place in range(max(reel.place - SHOWN_PAGES, 0), reel.place + 1):
            style = "bold #f0e442" if reel.pages[place].kind is PageKind.QUESTION else "bold"
            # The table of the machines is above.
            lines = [line for line in reel.text(place, self.size.width) if not line.startswith(TABLE)]
            story.append("".join(f"{line}\n" for line in lines), style if place == reel.place else "")
        story.append(localized(self._note), _BAD)
        explained = Text("\n".join(map(localized, self._explanation())))
        self.query_one("#story", Static).update(explained if self._explains else story)
        self.query_one("#below", VerticalScroll).scroll_end(animate=False)
        keys = [_KEYS, *([said("s: shell")] if self._lab and self._lab.shell else [])]
        if self._wants_shell:
            keys = [said("Press a node's column number to open a shell on it.")]
        self.query_one("#keys", Static).update(Text("   ".join(map(localized, keys))))

    def _explanation(self) -> list[Message]:
        states = self.reel.page.states if self.reel.place >= 0 else {}
        ends = {name: end_of(each.log) for name, each in self._machines().items() if each.log}
        newest = [name for name, end in ends.items() if end == max(ends.values())]
        return [
            *(said("state {letter}: {objects}", letter=letter, objects=objects) for letter, objects in states.items()),
            UNSAID,
            said(
                "The newest log is on {names}. Logs are compared by the term of their last entry, then by its index.",
                names=newest,
            ),
            said("A leader needs a majority of the votes. No manager votes for a log older than its own."),
            said("A follower answers with its leader's state, whatever its own log holds."),
        ]


def _table(machines: Machines) -> Table:
    table = Table(box=box.ASCII if spoken() == "ja" else box.SQUARE, expand=True)
    table.add_column(no_wrap=True)
    for name in machines:
        table.add_column(name, ratio=1)
    for fact in facts_of(MachineState()):
        cells = [Text(f" {localized(facts_of(each)[fact])} ", _style(fact, each)) for each in machines.values()]
        table.add_row(localized(fact), *cells)
    return table


def _style(fact: Message, machine: MachineState) -> str:
    """Colour only repeats what the words say."""
    good, asked = machine.look.probes if machine.look else (0, 0)
    styles = {
        "engine": _ROLES.get(machine.role, ""),
        "state": f"bold #000000 on {colour_of(machine.state)}" if machine.state else "",
        "probes": _BAD if good < asked else "",
    }
    return styles.get(fact.key, "")
