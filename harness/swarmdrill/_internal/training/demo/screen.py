"""Play a demo in full screen: a column per machine, and the demo's pages below. Needs the `board` extra."""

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

from swarmdrill._internal.base.languages import current_language, localized
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.reports.timeline.drawing import state_colour
from swarmdrill._internal.reports.timeline.scenes import EngineRole, MachineState, MachineStates, last_log_position
from swarmdrill._internal.training.demo.pages import TABLE_PREFIX, PageKind, status_cells
from swarmdrill._internal.training.demo.player import LiveLab, PageCursor

TICK_SECONDS = 0.1
PAGE_SECONDS = 4.0
SHOWN_PAGES = 12
_ALERT_STYLE = "bold #ffffff on #b84a00"
_ROLE_STYLES = {EngineRole.LEADER: "bold reverse", EngineRole.CRASHED: _ALERT_STYLE}
_KEY_HELP = message("space: step   b: back   1-9: answer   p: play or pause   e: explain   q: quit")


class DemoScreen(App[None]):
    """Shows a demo page by page. It advances on a timer, or on a key press if no time per page is given."""

    ENABLE_COMMAND_PALETTE = False
    CSS = """
    #machines { height: auto; }
    #below { height: 1fr; scrollbar-size: 0 0; }
    #keys { height: 1; background: $primary; color: auto; }
    """

    def __init__(
        self, cursor: PageCursor, seconds_per_page: float | None, first_step: int = 0, lab: LiveLab | None = None
    ) -> None:
        super().__init__()
        self.cursor = cursor
        self._lab = lab
        self._first_step = first_step
        self._seconds_per_page = PAGE_SECONDS if seconds_per_page is None else seconds_per_page
        self._is_playing = seconds_per_page is not None
        self._shows_explanation = self._wants_shell = False  # set by the keys `e` and `s`
        self._pending_move: Future[bool] | None = None
        self._page_shown_at = monotonic()
        self._shell_notice = NO_MESSAGE  # the message returned by the last attempt to open a shell
        self._drawn_machines: MachineStates | None = None

    @property
    def is_waiting(self) -> bool:
        """Whether a move to another page is still in progress."""
        return self._pending_move is not None

    def compose(self) -> ComposeResult:
        yield Static(id="machines")
        yield VerticalScroll(Static(id="story"), id="below")
        yield Static(id="keys")

    def on_mount(self) -> None:
        self._move_in_background(lambda: self.cursor.seek(self._first_step))
        self.set_interval(TICK_SECONDS, self._tick)

    def on_key(self, event: Key) -> None:
        key = event.key
        chooses_machine = self._wants_shell
        self._wants_shell = False  # after `s`, only the very next key chooses a machine
        if key in ("up", "down", "pageup", "pagedown"):  # Textual scrolls the text with these
            return
        if key == "q":
            self.exit()
        elif key == "p":
            self._is_playing = not self._is_playing
        elif key == "s" and self._lab and self._lab.open_shell:
            self._wants_shell, self._is_playing = True, False
        elif chooses_machine:
            self._open_shell_on_machine(key)
        elif not self.is_waiting:
            self._navigate(key)
        self._shows_explanation = key == "e" and not self._shows_explanation  # `e` toggles it, and other keys close it
        self._draw()

    def _navigate(self, key: str) -> None:
        """Go back or forward. A digit answers the current question, which also goes forward."""
        if key in ("b", "left"):
            self._is_playing = False
            self.cursor.go_back()
        elif key in ("space", "enter", "right") or (key.isdecimal() and self.cursor.choose(int(key))):
            self._move_in_background(self.cursor.advance)

    def _open_shell_on_machine(self, key: str) -> None:
        names = {str(number): name for number, name in enumerate(self._machines_to_show(), 1)}
        if self._lab and self._lab.open_shell and key in names:
            with self.suspend():
                self._shell_notice = self._lab.open_shell(names[key])

    def _move_in_background(self, move: Callable[[], bool]) -> None:
        """Run `move` in a daemon thread: a drill step takes a while, and `q` must work meanwhile."""
        future = self._pending_move = Future[bool]()

        def run() -> None:
            try:
                future.set_result(move())
            except Exception as problem:
                future.set_exception(problem)

        Thread(target=run, daemon=True).start()

    def _tick(self) -> None:
        if self._pending_move and self._pending_move.done():
            has_page = self._pending_move.result()  # false after the last page
            self._is_playing = self._is_playing and has_page
            self._pending_move = None
            self._page_shown_at = monotonic()
            if not self.cursor.pages:  # the demo ended without producing a page
                self.exit()
            self._draw()
        elif self._is_playing and not self._pending_move and not self._shows_explanation:
            seconds_shown = monotonic() - self._page_shown_at
            if seconds_shown >= self._seconds_per_page:
                self._move_in_background(self.cursor.advance)
        machines = self._machines_to_show()
        if machines != self._drawn_machines:
            self._drawn_machines = machines
            self.query_one("#machines", Static).update(_machine_table(machines) if machines else "")

    def _machines_to_show(self) -> MachineStates:
        """Return the machine states to show: current ones on a live demo's latest page, recorded ones elsewhere."""
        if self._lab and self.cursor.position + 1 == len(self.cursor.pages):
            return self._lab.read_machines()
        return self.cursor.page.machines if self.cursor.position >= 0 else {}  # negative before the first page

    def _draw(self) -> None:
        cursor = self.cursor
        pages_text = Text()  # the latest pages, with the current one highlighted
        for index in range(max(cursor.position - SHOWN_PAGES, 0), cursor.position + 1):
            highlight = "bold #f0e442" if cursor.pages[index].kind is PageKind.QUESTION else "bold"
            # The machine table has its own widget.
            lines = [line for line in cursor.render_page(index, self.size.width) if not line.startswith(TABLE_PREFIX)]
            pages_text.append("".join(f"{line}\n" for line in lines), highlight if index == cursor.position else "")
        pages_text.append(localized(self._shell_notice), _ALERT_STYLE)
        explanation = Text("\n".join(map(localized, self._explanation())))
        self.query_one("#story", Static).update(explanation if self._shows_explanation else pages_text)
        self.query_one("#below", VerticalScroll).scroll_end(animate=False)
        keys = [_KEY_HELP, message("s: shell")] if self._lab and self._lab.open_shell else [_KEY_HELP]
        if self._wants_shell:
            keys = [message("Press a node's column number to open a shell on it.")]
        self.query_one("#keys", Static).update(Text("   ".join(map(localized, keys))))

    def _explanation(self) -> list[Message]:
        """Explain the states (sets of swarm objects, named by letters), and how Raft elects a leader."""
        states = self.cursor.page.state_descriptions if self.cursor.position >= 0 else {}
        log_ends = {name: last_log_position(each.log) for name, each in self._machines_to_show().items() if each.log}
        newest = [name for name, end in log_ends.items() if end == max(log_ends.values())]
        return [
            *(message("state {letter}: {objects}", letter=letter, objects=states[letter]) for letter in states),
            NO_MESSAGE,
            message(
                "The newest log is on {names}. Logs are compared by the term of their last entry, then by its index.",
                names=newest,
            ),
            message("A leader needs a majority of the votes. No manager votes for a log older than its own."),
            message("A follower answers with its leader's state, whatever its own log holds."),
        ]


def _machine_table(machines: MachineStates) -> Table:
    table = Table(box=box.ASCII if current_language() == "ja" else box.SQUARE, expand=True)
    table.add_column(no_wrap=True)
    for name in machines:
        table.add_column(name, ratio=1)
    for label in status_cells(MachineState()):  # every machine has the same row labels
        table.add_row(localized(label), *(_styled_cell(label, machine) for machine in machines.values()))
    return table


def _styled_cell(label: Message, machine: MachineState) -> Text:
    """Return a machine's cell in the row `label`. Colour never carries information that the text lacks."""
    passed_probes, total_probes = machine.sample.probes if machine.sample else (0, 0)
    styles = {
        "engine": _ROLE_STYLES.get(machine.role, ""),
        "state": f"bold #000000 on {state_colour(machine.state_letter)}" if machine.state_letter else "",
        "probes": _ALERT_STYLE if passed_probes < total_probes else "",
    }
    return Text(f" {localized(status_cells(machine)[label])} ", style=styles.get(label.key, ""))
