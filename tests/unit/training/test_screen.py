"""Test the columns and key bindings of the terminal board that shows a swarm's live status. It runs headless here."""

import asyncio
from collections.abc import Callable, Coroutine

import pytest
from textual.pilot import Pilot
from textual.widgets import Static

from fakes.clock import FakeClock
from fakes.simulator.lab import simulated_lab
from swarmdrill._internal.observe.node_status import NodePoller
from swarmdrill._internal.training.board.board import Board
from swarmdrill._internal.training.board.screen import BoardScreen, ExplanationPopup

Interaction = Callable[[Pilot[str], BoardScreen], Coroutine[None, None, None]]


def run_board(
    clock: FakeClock, interact: Interaction, *, language: str = "en", size: tuple[int, int] = (110, 30)
) -> BoardScreen:
    """Show the board of a healthy simulated swarm, and run an interaction on it."""
    _, cluster = simulated_lab(clock)
    pollers = [NodePoller(each) for each in cluster.machines]
    screen = BoardScreen(pollers, Board(), [], poll_seconds=3600, language=language)

    async def show() -> None:
        async with screen.run_test(size=size) as pilot:
            async with asyncio.timeout(10):
                while len(screen.board.statuses) < len(pollers):
                    await pilot.pause(0.01)
            await interact(pilot, screen)

    asyncio.run(show())
    return screen


@pytest.mark.parametrize(("language", "leader_row"), [("en", "swarm leads"), ("ja", "Swarm リーダー\n")])
def test_each_manager_has_a_column(fake_time: FakeClock, language: str, leader_row: str) -> None:
    async def check_columns(_: Pilot[str], screen: BoardScreen) -> None:
        columns = [str(screen.query_one(f"#manager{number}", Static).render()) for number in (1, 2, 3)]
        assert sum(leader_row in column for column in columns) == 1
        assert all("swarm/" in column for column in columns)  # the row for the state directory

    run_board(fake_time, check_columns, language=language)


def test_e_opens_the_explanation_and_escape_closes_it(fake_time: FakeClock) -> None:
    async def open_and_close(pilot: Pilot[str], screen: BoardScreen) -> None:
        await pilot.press("e")
        assert isinstance(screen.screen, ExplanationPopup)
        await pilot.press("escape")
        assert not isinstance(screen.screen, ExplanationPopup)

    run_board(fake_time, open_and_close)


def test_number_key_requests_a_shell_on_that_machine(fake_time: FakeClock) -> None:
    async def press_two(pilot: Pilot[str], _: BoardScreen) -> None:
        await pilot.press("2")

    assert run_board(fake_time, press_two).return_value == "manager2"
