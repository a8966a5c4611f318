"""The live view of failing user requests: when it alerts, and what it shows on a terminal and in a log.

The view runs during a game day, which is a team repair exercise.
"""

import io
import time

import pytest

from fakes.cluster import machine
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.training.user_view import NodeTraffic, UserView, watching_users


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


def test_log_gets_a_line_per_change_and_a_single_timeout_is_no_alert() -> None:
    output = io.StringIO()
    view = UserView(output, "en", ends_at=600)
    for now, failed in enumerate((0, 1, 2, 20, 0)):
        view.show({"manager1": NodeTraffic(sent=20, failed=0), "manager2": NodeTraffic(sent=20, failed=failed)}, now)
    assert output.getvalue().splitlines() == [
        "10:00 left  Users are served on every node.",
        " 9:58 left  ALERT: users' requests fail on manager2.",
        " 9:56 left  Users are served on every node.",
    ]


def test_terminal_rings_and_shows_each_nodes_error_rate() -> None:
    output = Terminal()
    UserView(output, "en", ends_at=0).show({"a": NodeTraffic(sent=20, failed=5), "b": NodeTraffic()}, now=9)
    assert output.getvalue().endswith("no data from b.\n\a 0:00 left  failing requests: a 25%  b ?")


@pytest.mark.parametrize(
    ("log", "line"),
    [
        ("90.00 bad\n91.00 bad\n99.00 good\n", "Users are served on every node."),
        ("90.00 good\n98.00 bad\n99.00 bad\n", "ALERT: users' requests fail on manager1."),
        ("90.00 good\n", "ALERT: there is no data from manager1."),
        (None, "ALERT: there is no data from manager1."),
    ],
    ids=["failed long ago", "failing now", "traffic stopped", "unreachable"],
)
def test_view_counts_only_recent_requests_by_the_nodes_clock(log: str | None, line: str) -> None:
    def run(_: str) -> CommandResult:
        if log is None:
            raise LabBroken(message("gone"))
        # The first line is the node's current time.
        return CommandResult(0, f"100\n{log}", stderr="", duration=0)

    output = io.StringIO()
    with watching_users([machine("manager1", run=run)], UserView(output, "en", ends_at=0)):
        while not output.getvalue():
            time.sleep(0.01)
    assert output.getvalue() == f" 0:00 left  {line}\n"
