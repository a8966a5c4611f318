"""`certify --check` accepts input that may be a mistake, and warns of it."""

from pathlib import Path

import pytest

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.cli.main import main

DRILL = "version: 1\nstack: stack.yml\nrestore: [{run: ls}]\nlab:\n  network: open\n"
PROBE = "probes:\n  - service: a\n    exec: x\n    "
QUERY = "disasters: [volumes-lost]\ndata:\n  queries:\n  - service: a\n    exec: x\n    "


@pytest.fixture
def check(tmp_path, monkeypatch, capsys):
    """A function that checks a drill with these lines and this backup command, and returns the warnings."""
    monkeypatch.chdir(tmp_path)
    Path("pytest.toml").write_text("[pytest]\n")
    Path("stack.yml").write_text("services: {a: {image: nginx}}")

    def run_check(lines, command="ls"):
        Path("drill.yaml").write_text(f"{DRILL}{lines}\nbackup:\n  - run: {command}\n")
        assert main(["certify", "--check"]) == ExitStatus.GOOD
        return capsys.readouterr().err

    return run_check


@pytest.mark.parametrize(
    ("start", "doubtful", "healthy", "warning"),
    [
        ("  workers:", "", " null", "lab.workers is empty"),
        ("  engine:", " # later", " null", "lab.engine is empty"),
        ("prepare:\n  - run: ", 'echo "order #1" > note', 'echo "order" #it\'s 1', "start of a comment"),
        ("prepare:\n  - run: ", '! "$CHECK"', "test ! -e x", "drops the !"),
        (PROBE + "contains: ", "Order #1", "Order # the title", "start of a comment"),
        (PROBE + "contains: ", "! ERROR", "!!str ERROR", "drops the !"),
        (QUERY + "min: ", "250.000", "0.125", "write 250000"),
        (QUERY + "max_age: ", "26", "93600", "26 seconds"),
        ("judge:\n  accept:\n  - service/a ", "Replicas", "replicas", "no field Replicas"),
        ("judge:\n  accept:\n  - service/a ", "Spec.Replicas", "Spec.Labels.a.b", "no field Spec.Replicas"),
    ],
)
def test_a_doubtful_value_gets_a_warning(check, start, doubtful, healthy, warning):
    assert warning in check(start + doubtful)
    assert check(start + healthy) == ""


@pytest.mark.parametrize(
    ("name", "content", "command", "warns"),
    [
        ("backup", b"set -e\r\n", "./backup", True),
        ("backup", b"set -e\r\n", "/bin/bash -eo pipefail backup", True),
        ("settings", b"A=1\r\n", ". ./settings && x", True),
        ("b.bash", b"set -e\r\n", "x", True),
        ("b", b"#!/bin/sh\nset -e\r\n", "x", True),
        ("b.py", b"pass\r\n", "python3 b.py", False),
        ("b.py", b"#!/usr/bin/python3\npass\r\n", "./b.py", False),
        ("rows.csv", b"a,b\r\n", "cat ./rows.csv", False),
        ("restic", b"\x7fELF\0\r\n", "./restic", False),
    ],
)
def test_crlf_gets_a_warning_wherever_a_shell_reads_it(check, name, content, command, warns):
    Path(name).write_bytes(content)
    assert ("CRLF" in check(f"carry: [{name}]", command)) == warns


@pytest.mark.parametrize(
    ("lines", "warns"),
    [
        ([">", "# it's the check", "grep a b"], True),
        ([">- # why", "test -e a # first", "&& test -e b"], True),
        ([">", "set -euo pipefail", "test -e a"], True),
        (["tar cf a \\", "/data"], True),
        (["&copy 'tar cf a \\", "/data'"], True),
        (["|", "set -e ", "# why", "tar cf a \\", "/data"], False),
        (["> # why", "set -e;", 'grep "a # b', 'c" $#', "file # last"], False),
        ([">", "# why", "", "tar cf a \\", "  /data"], False),
    ],
)
def test_folding_gets_a_warning_if_the_shell_needs_the_line_break(check, lines, warns):
    assert ("YAML joins these lines" in check("", "\n      ".join(lines))) == warns


@pytest.mark.parametrize("options", [[], ["--quiet"]])
@pytest.mark.parametrize(
    ("lines", "verdict"),
    [("", "✓ drill.yaml: no problems found"), ("  workers:", "! drill.yaml: can run, but has warnings (1)")],
)
def test_the_verdict_counts_the_warnings(check, capsys, options, lines, verdict):
    check(lines)
    assert main(["certify", "--check", *options]) == ExitStatus.GOOD
    assert capsys.readouterr().out.splitlines()[0] == verdict
