"""The terminal of a step with `tty` types the step's input, and adds nothing to its output."""

import shlex
import subprocess
import sys
from importlib.resources import files

import pytest

PROGRAM = [sys.executable, str(files("swarmdrill._internal.execution") / "on_machines" / "run-in-terminal")]
# Like `docker exec -it`: it makes the terminal raw, and relays it to another one that echoes.
RELAY = """
import pty, sys, termios, tty
pty.setraw = lambda terminal: tty.setraw(terminal, termios.TCSANOW)  # Docker keeps what was typed ahead
pty.spawn(["sh", "-c", sys.argv[1]])
"""


def run(command, text=""):
    process = subprocess.run([*PROGRAM, command], input=text.encode(), capture_output=True, timeout=60, check=False)
    return process.returncode, process.stdout.decode()


def relayed(command):
    return shlex.join([sys.executable, "-c", RELAY, command])


@pytest.mark.parametrize(("prompt", "text"), [("", ""), ("read answer;", "yes\n"), ("read answer;", "")])
def test_dump_through_a_second_terminal_gets_nothing_added(prompt, text):
    assert run(f"{prompt} sleep 0.3; {relayed('echo one; sleep 0.3; echo two')}", text) == (0, "one\r\ntwo\r\n")


def test_command_has_a_terminal_and_its_status_is_kept():
    assert run("test -t 0 -a -t 1 && stty size < /dev/tty; exit 7") == (7, "50 200\n")
    assert run("kill -KILL $$") == (137, "")


def test_answers_reach_their_prompts_without_an_echo():
    assert run('read a; sleep 0.2; read -s b < /dev/tty; echo "$b $a"', "one\ntwo\n") == (0, "two one\n")


@pytest.mark.parametrize("text", ["", "a line\n", "no line break", "long\n" * 20_000], ids=len)
def test_reader_gets_the_end_of_the_input(text):
    assert run("wc -c", text) == (0, f"{len(text)}\n")


def test_prompts_without_an_answer_do_not_wait():
    assert run("read a || echo first; read b || echo second; read -n 1 key; echo key") == (0, "first\nsecond\nkey\n")


def test_end_of_the_input_is_relayed_with_it():
    assert run(relayed("wc -l"), "a\nb\n") == (0, "a\r\nb\r\n2\r\n")
