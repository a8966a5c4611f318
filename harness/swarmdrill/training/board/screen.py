"""The board on a terminal, or in a browser: a column for each machine, what happens below, keys for whoever shows it.

Imports the extra `board`.
"""

from collections.abc import Mapping, Sequence
from typing import ClassVar

from rich.text import Text
from textual.app import App, ComposeResult
from textual.binding import Binding, BindingType
from textual.containers import Horizontal, VerticalScroll
from textual.screen import ModalScreen
from textual.widgets import Footer, RichLog, Static

from swarmdrill.base.languages import translated
from swarmdrill.base.messages import Message, said
from swarmdrill.training.board.board import Board, Row
from swarmdrill.training.board.sight import Sight, SwarmRole, Watched

# In columns of the terminal: how long the bar of the newest log is, where there is room.
BAR = 24
# Of the newest state, and of any other. Each is told by its words as well.
_NEWEST, _OTHER = "#005f00 on #005f00", "#d75f00 on #d75f00"
_FRAMES: Mapping[SwarmRole, str] = {SwarmRole.LEADS: "leads", SwarmRole.FOLLOWS: "follows", SwarmRole.WORKS: "follows"}
# How soon what a look has seen is shown, in seconds.
TAKE_SECONDS = 0.1


class Explanation(ModalScreen[None]):
    """Some lines over the board, until a key is pressed."""

    BINDINGS: ClassVar[list[BindingType]] = [Binding("escape,e,enter,space,q", "dismiss", show=False)]
    CSS = """
    Explanation { align: center middle; }
    Explanation VerticalScroll { width: 90%; height: auto; max-height: 90%; padding: 1 2; background: $panel; }
    """

    def __init__(self, lines: Sequence[str]) -> None:
        super().__init__()
        self._lines = lines

    def compose(self) -> ComposeResult:
        """The lines, with room between them."""
        yield VerticalScroll(Static(Text("\n\n".join(self._lines))))


class BoardScreen(App[str]):
    """Shows what the machines are. It ends with the name of one where somebody wants a shell there.

    Args:
        machines: what is looked at.
        board: as it was shown before.
        told: what has happened up to then, a line each; it grows.
        every: seconds between two looks at a machine.
        shells: whether somebody can open one.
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
        machines: Sequence[Watched],
        board: Board,
        told: list[str],
        *,
        every: float,
        language: str,
        shells: bool = True,
    ) -> None:
        super().__init__()
        self.board, self._watched, self._told = board, machines, told
        self._every, self._language, self._shells = every, language, shells

    def compose(self) -> ComposeResult:
        """A column for each machine, the news, and the keys."""
        with Horizontal(id="machines"):
            for each in self._watched:
                yield Static(id=each.machine.name, classes="machine")
        yield RichLog(id="news", wrap=True)
        yield Footer()

    def on_mount(self) -> None:
        """Name the keys, and begin to look."""
        self.screen.set_class(self._language == "ja", "ja")
        self.bind("p", "pause", description=self._say(said("pause")))
        self.bind("s", "step", description=self._say(said("refresh")))
        self.bind("e", "explain", description=self._say(said("explain")))
        for number, each in zip("123456789", self._watched, strict=False):
            if self._shells:
                self.bind(number, f"shell('{each.machine.name}')", description=each.machine.name)
        self.bind("q", "quit", description=self._say(said("quit")))
        self.refresh_bindings()
        for each in self._watched:
            self.query_one(f"#{each.machine.name}", Static).border_title = each.machine.name
        for line in self._told:
            self._news.write(Text(line))
        self.action_step()
        self._looks = self.set_interval(self._every, self.action_step)
        self._is_paused = False
        self.set_interval(TAKE_SECONDS, self._take)

    def action_pause(self) -> None:
        """Look no more, or again."""
        self._is_paused = not self._is_paused
        (self._looks.pause if self._is_paused else self._looks.resume)()
        self._news.border_title = self._say(said("paused")) if self._is_paused else ""

    def action_step(self) -> None:
        """Look at every machine now. One that does not answer keeps nobody waiting but itself."""
        for each in self._watched:
            each.begin()

    def action_explain(self) -> None:
        """Say whether the swarm can decide, and what would come of a start."""
        self.push_screen(Explanation([self._say(line) for line in self.board.explained()]))

    def action_shell(self, machine: str) -> None:
        """End with the machine's name."""
        self.exit(machine)

    @property
    def _news(self) -> RichLog:
        return self.screen_stack[0].query_one("#news", RichLog)

    def _say(self, message: Message) -> str:
        return translated(message, self._language)

    def _take(self) -> None:
        for each in self._watched:
            if sight := each.seen():
                self._show(sight)

    def _show(self, sight: Sight) -> None:
        for line in self.board.news(sight):
            self._told.append(self._say(line))
            self._news.write(Text(self._told[-1]))
        self.board = self.board.after(sight)
        # What is new on one machine can make another one's log old.
        for each in self.board.sights.values():
            column = self.screen_stack[0].query_one(f"#{each.machine}", Static)
            column.set_classes(f"machine {_FRAMES.get(each.part, '')}")
            width = min(BAR, column.content_size.width or BAR)
            column.update(Text("\n").join(self._row(row, width) for row in self.board.told(each)))

    def _row(self, row: Row, width: int) -> Text:
        text = Text.assemble((f"{self._say(row.name)} ", "dim"), self._say(row.text))
        if row.share is None:
            return text
        bar = Text("-" * max(round(width * row.share), 1), style=_NEWEST if row.newest else _OTHER)
        return Text("\n").join([text, bar])
