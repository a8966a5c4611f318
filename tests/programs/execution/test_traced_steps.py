"""A real shell's trace reaches only the private log, and a step's own output and errors are still quoted."""

import shlex
import subprocess
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import NO_MESSAGE
from swarmdrill._internal.execution import background, steps
from swarmdrill._internal.execution.error_lines import safe_lines

PLANTED = "9Example"
ERROR = "tar: uploads: Cannot stat: No such file or directory"
LEAKS = {
    "argument": ': mysqldump -p"$word"',
    "nested": 'copy=$(echo "$(echo "$word")")',
    "lines": ': mysql -e "first line\nsecond $word\nit\'s the third $word"',
    "after output": 'printf Dumping...; : mysqldump -p"$word"',
    "own prompt": "PS4='+(dump.sh:$LINENO): '; : \"$word\"",
    "cut by the tail": ': "$(seq -f "$word %g" 1000)"',
    "pipeline": ': "$word" | : "$word" | : "$word"',
}


def bash(line: str) -> str:
    return subprocess.run(["bash", "-c", line], capture_output=True, text=True, check=True).stdout


class Node:
    """Runs scripts on this host as steps, and keeps what the reports and the private log would get."""

    def __init__(self, directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        self._directory, self._monkeypatch = directory, monkeypatch
        self.private_log: list[str] = []
        monkeypatch.setattr(trace.TRACE, "private_log", lambda _title, text: self.private_log.append(text))
        monkeypatch.setattr(background, "_MEMORY_DIR", directory)
        monkeypatch.setattr(steps, "upload_script", lambda *_: None)

    def run(self, shell: str, script: str, stdin: str = "") -> steps.CommandExit:
        def run_script(_machine: object, name: str, _timeout: float) -> tuple[int, str, str]:
            output = f"{name}.output"
            command = f"printf %s {shlex.quote(stdin)} | LC_ALL=C {shell} -c {shlex.quote(script)}"
            tail = f"tail --bytes={background.OUTPUT_TAIL_BYTES} {output}"
            return 1, NO_MESSAGE, bash(f"cd {self._directory}; {command} > {output} 2>&1; {tail}")

        self._monkeypatch.setattr(steps, "run_script", run_script)
        machine: Any = SimpleNamespace(name="manager1", shell=SimpleNamespace(quietly=bash))
        return steps.run_shell_line(machine, "./dump.sh", {}, timeout=1, stdin=stdin)


@pytest.fixture
def node(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Node:
    return Node(tmp_path, monkeypatch)


@pytest.mark.parametrize("shell", ["bash", "dash"])
@pytest.mark.parametrize("leak", LEAKS)
def test_trace_reaches_only_the_private_log(node: Node, shell: str, leak: str) -> None:
    script = f'set -x\nword=one{PLANTED}\n{LEAKS[leak]}\necho "The dump is too small"\ntar -cf a.tar uploads'
    result = node.run(shell, script)

    assert PLANTED in result.output_tail
    assert PLANTED not in result.masked_output + "".join(result.masked_errors)
    assert f"The dump is too small\n{ERROR}\n" in result.masked_output
    assert result.masked_errors[0] == ERROR
    assert PLANTED in "".join(node.private_log)


@pytest.mark.parametrize("later_lines", [0, 5000])
@pytest.mark.parametrize("command", [': "first\nerror $word"', '[[ -n "first\nerror $word" ]]'])
def test_later_line_of_a_command_is_no_error(node: Node, command: str, later_lines: int) -> None:
    result = node.run("bash", f"set -x; word=one{PLANTED}; {command}; tar -cf a.tar uploads; seq {later_lines}")

    assert result.masked_errors == (ERROR, "tar: Exiting with failure status due to previous errors")


def test_ordinary_output_between_delimited_commands_is_kept(node: Node) -> None:
    assert node.run("bash", "set -x; : 'two words'; seq 2").masked_output == "1\n2\n"


def test_apostrophe_in_an_unquoted_trace_hides_no_error(node: Node) -> None:
    result = node.run("dash", 'set -x; : "can\'t"; tar -cf a.tar uploads; : "users\' files"')

    assert ERROR in result.masked_errors


def test_output_without_a_trace_is_unchanged(node: Node) -> None:
    output = "+----+\n| id |\n+OK\n+    /srv/new-file\n1+0 records in\n1 + 1\n"

    assert node.run("bash", f"printf %s {shlex.quote(output)}").masked_output == output
    assert node.private_log == []


def test_repeated_input_is_not_quoted(node: Node) -> None:
    result = node.run("bash", "sed 's/^/ERROR at: /'", stdin=f"ALTER USER a PASSWORD 'one{PLANTED}';\n")

    assert result.masked_errors == ("ERROR at: [stdin]",)
    assert result.masked_output == "ERROR at: [stdin]\n"


def test_trace_of_a_task_is_not_quoted() -> None:
    log = bash(f"sh -xc ': server --auth one{PLANTED}; echo No licence' 2>&1")

    assert safe_lines(log) == ["No licence"]


@pytest.mark.parametrize(("lines", "is_cut"), [(3, False), (5000, True)])
def test_transcript_shows_where_output_is_cut(node: Node, monkeypatch, lines: int, is_cut: bool) -> None:
    shown = []
    monkeypatch.setattr(steps.trace, "emit_command_finished", lambda *_, stdout, **__: shown.append(stdout))
    node.run("bash", f"seq {lines}")
    assert shown[0].startswith("[...]\n") is is_cut
