"""Show the status board in a terminal or a browser: a column per machine and an event log. Needs the `board` extra."""

from collections.abc import Mapping, Sequence
from typing import ClassVar

from rich.text import Text
from textual.app import App, ComposeResult
from textual.binding import Binding, BindingType
from textual.containers import Horizontal, VerticalScroll
from textual.screen import ModalScreen
from textual.widgets import Footer, RichLog, Static

from swarmdrill._internal.base.languages import translated
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.observe.node_status import NodePoller, NodeStatus, SwarmRole
from swarmdrill._internal.training.board.board import Board, BoardRow

BAR_WIDTH = 24  # in terminal columns, for the bar that shows the length of the newest Raft log
# Bar styles for the newest state and for any other. The row's text gives the same information.
_NEWEST_STYLE, _OTHER_STYLE = "#005f00 on #005f00", "#d75f00 on #d75f00"
_BORDER_CLASSES: Mapping[SwarmRole, str] = {  # CSS classes; any other role gets the error border
    SwarmRole.LEADS: "leads",
    SwarmRole.FOLLOWS: "follows",
    SwarmRole.WORKS: "follows",
}
COLLECT_SECONDS = 0.1  # the interval at which finished polls are collected and drawn


class ExplanationPopup(ModalScreen[None]):
    BINDINGS: ClassVar[list[BindingType]] = [Binding("escape,e,enter,space,q", "dismiss", show=False)]
    CSS = """
    ExplanationPopup { align: center middle; }
    ExplanationPopup VerticalScroll { width: 90%; height: auto; max-height: 90%; padding: 1 2; background: $panel; }
    """

    def __init__(self, lines: Sequence[str]) -> None:
        super().__init__()
        self._lines = lines

    def compose(self) -> ComposeResult:
        yield VerticalScroll(Static(Text("\n\n".join(self._lines))))


class BoardScreen(App[str]):
    """The board application. If the user requests a shell, it exits with that machine's name as its result.

    New event log lines are appended to the list that the caller passes, so that the board can be resumed.
    """

    ENABLE_COMMAND_PALETTE = False
    CSS = """
    #machines { height: 2fr; }
    .machine { width: 1fr; height: 100%; padding: 0 1; border: heavy $error; }
    .machine.leads { border: heavy $success; }
    .machine.follows { border: heavy $primary; }
    #news { height: 1fr; padding: 0 1; border-top: solid $primary; overflow-y: auto; }
    .ja .machine { border: ascii $error; }
    .ja .machine.leads { border: ascii $success; }
    .ja .machine.follows { border: ascii $primary; }
    .ja #news { border-top: ascii $primary; }
    """

    def __init__(
        self,
        pollers: Sequence[NodePoller],
        board: Board,
        event_lines: list[str],
        *,
        poll_seconds: float,
        language: str,
        allow_shells: bool = True,
    ) -> None:
        super().__init__()
        self.board, self._pollers, self._event_lines = board, pollers, event_lines
        self._poll_seconds, self._language, self._allow_shells = poll_seconds, language, allow_shells

    def compose(self) -> ComposeResult:
        with Horizontal(id="machines"):
            for each in self._pollers:
                yield Static(id=each.machine.name, classes="machine")
        yield RichLog(id="news", wrap=True)
        yield Footer()

    def on_mount(self) -> None:
        self.screen.set_class(self._language == "ja", "ja")  # the CSS class that selects ASCII borders
        self.bind("p", "pause", description=self._translate(message("pause")))
        self.bind("s", "step", description=self._translate(message("refresh")))
        self.bind("e", "explain", description=self._translate(message("explain")))
        if self._allow_shells:
            for key, poller in zip("123456789", self._pollers, strict=False):
                self.bind(key, f"shell('{poller.machine.name}')", description=poller.machine.name)
        self.bind("q", "quit", description=self._translate(message("quit")))
        self.refresh_bindings()
        for each in self._pollers:
            self.query_one(f"#{each.machine.name}", Static).border_title = each.machine.name
        for line in self._event_lines:
            self._event_log.write(Text(line))
        self.action_step()
        self._poll_timer = self.set_interval(self._poll_seconds, self.action_step)
        self._is_paused = False
        self.set_interval(COLLECT_SECONDS, self._collect_polls)

    def action_pause(self) -> None:
        self._is_paused = not self._is_paused
        if self._is_paused:
            self._poll_timer.pause()
        else:
            self._poll_timer.resume()
        self._event_log.border_title = self._translate(message("paused")) if self._is_paused else ""

    def action_step(self) -> None:
        """Poll every machine now. An unresponsive machine does not delay the others."""
        for each in self._pollers:
            each.start_poll()

    def action_explain(self) -> None:
        self.push_screen(ExplanationPopup([self._translate(line) for line in self.board.explain_quorum()]))

    def action_shell(self, machine: str) -> None:
        self.exit(machine)

    @property
    def _event_log(self) -> RichLog:
        return self.screen_stack[0].query_one("#news", RichLog)  # the main screen, even while a popup covers it

    def _translate(self, message: Message) -> str:
        return translated(message, self._language)

    def _collect_polls(self) -> None:
        for each in self._pollers:
            if status := each.poll_result():
                self._show_status(status)

    def _show_status(self, status: NodeStatus) -> None:
        for line in self.board.describe_changes(status):
            self._event_lines.append(self._translate(line))
            self._event_log.write(Text(self._event_lines[-1]))
        self.board = self.board.with_status(status)
        # Redraw all columns, because one machine's new entries can make another's log outdated.
        for each in self.board.statuses.values():
            column = self.screen_stack[0].query_one(f"#{each.machine}", Static)
            column.set_classes(f"machine {_BORDER_CLASSES.get(each.role, '')}")
            width = min(BAR_WIDTH, column.content_size.width or BAR_WIDTH)
            column.update(Text("\n").join(self._render_row(row, width) for row in self.board.rows_for(each)))

    def _render_row(self, row: BoardRow, width: int) -> Text:
        text = Text.assemble((f"{self._translate(row.name)} ", "dim"), self._translate(row.text))
        if row.bar_fraction is None:
            return text
        bar_length = max(round(width * row.bar_fraction), 1)
        bar = Text("-" * bar_length, style=_NEWEST_STYLE if row.is_newest else _OTHER_STYLE)
        return Text("\n").join([text, bar])
