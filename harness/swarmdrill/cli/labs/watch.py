"""`swarmdrill watch`: a lab on the wall, for a room that looks on."""

import argparse
import shlex
import sys
import time
from collections.abc import Sequence
from contextlib import suppress

from swarmdrill.base import places, programs
from swarmdrill.base.errors import ExitStatus, UsageProblem
from swarmdrill.base.languages import chosen, translated
from swarmdrill.base.messages import said
from swarmdrill.base.settings import Settings
from swarmdrill.base.waiting import Clock
from swarmdrill.machines.lab import Lab, running_lab
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.training.board.board import Board
from swarmdrill.training.board.sight import Watched

SECONDS = 2.0
HOST, PORT = "127.0.0.1", 8000
# ssh(1), EXIT STATUS.
NO_CONNECTION = 255


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """How often, and where it is shown."""
    parser.add_argument(
        "--every", metavar="SECONDS", type=float, default=SECONDS, help=f"between two looks (default {SECONDS:g})"
    )
    parser.add_argument(
        "--serve", metavar="PORT", type=int, nargs="?", const=PORT, help=f"for browsers of this computer (port {PORT})"
    )
    # How `--serve` starts it again for each browser.
    parser.add_argument("--served", action="store_true", help=argparse.SUPPRESS)


def run(arguments: argparse.Namespace, settings: Settings) -> ExitStatus:
    """Show it until a key ends that; without a terminal, say what happens, a line each, until the lab is gone."""
    language, every = chosen(arguments.lang), arguments.every
    if not every > 0:
        raise UsageProblem(said("--every {seconds}: say how many seconds", seconds=every))
    lab = running_lab()
    if arguments.serve:
        lab.plan()  # or say now that there is none
        return _serve(arguments.serve, every, language)
    cluster = Cluster.of(lab, Clock(settings.timeout_scale))
    machines = [Watched(each) for each in cluster.machines]
    try:
        if arguments.served or (sys.stdin.isatty() and sys.stdout.isatty()):
            return _on_screen(lab, machines, every, language, shells=not arguments.served)
        with suppress(KeyboardInterrupt):  # nothing is left of this command
            _in_lines(lab, cluster, machines, every, language)
        return ExitStatus.GOOD
    finally:
        cluster.close()


def _on_screen(lab: Lab, machines: Sequence[Watched], every: float, language: str, *, shells: bool) -> ExitStatus:
    try:
        from swarmdrill.training.board.screen import BoardScreen  # noqa: PLC0415  (an extra, and slow to load)
    except ModuleNotFoundError as missing:
        raise _without(missing) from None
    board, told = Board(), list[str]()
    while True:
        screen = BoardScreen(machines, board, told, every=every, language=language, shells=shells)
        machine = screen.run()
        if machine is None:
            return ExitStatus.FAILED if screen.return_code else ExitStatus.GOOD
        board = screen.board
        if programs.on_this_terminal(["ssh", "-F", str(lab.ssh_config), machine]) == NO_CONNECTION:
            told.append(translated(said("{machine} cannot be reached", machine=machine), language))


def _in_lines(lab: Lab, cluster: Cluster, machines: Sequence[Watched], every: float, language: str) -> None:
    board, by_name = Board(), {each.machine.name: each for each in machines}
    while lab.ssh_config.exists():
        now = time.strftime("%H:%M:%S")
        for name, sight in cluster.on_each(lambda each: by_name[each.name].look(), cluster.machines).items():
            news, is_first = list(board.news(sight)), name not in board.sights
            board = board.after(sight)
            if is_first:
                rows = [said("{name} {text}", name=row.name, text=row.text) for row in board.told(sight)]
                news.append(said("{machine}: {rows:,}", machine=name, rows=rows))
            for line in news:
                print(f"{now}  {translated(line, language)}", flush=True)
        time.sleep(every)


def _serve(port: int, every: float, language: str) -> ExitStatus:
    try:
        from textual_serve.server import Server  # noqa: PLC0415  (an extra)
    except ModuleNotFoundError as missing:
        raise _without(missing) from None
    options = ("--served", f"--every={every}", f"--lang={language}", f"--state-dir={places.state()}")
    again = [sys.executable, "-m", "swarmdrill", "watch", *options]
    Server(shlex.join(again), host=HOST, port=port, title="swarmdrill").serve()
    return ExitStatus.GOOD


def _without(missing: ModuleNotFoundError) -> UsageProblem:
    what = missing.name or "textual"
    return UsageProblem(
        said("{module} is missing, which draws the board: pip install 'swarmdrill[board]'", module=what)
    )
