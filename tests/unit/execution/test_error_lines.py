"""The error messages in a step's output are found, redacted and bounded."""

import pytest

from swarmdrill._internal.base.messages import NO_MESSAGE, message
from swarmdrill._internal.execution.error_lines import (
    MAX_LINE_LENGTH,
    MAX_LINES,
    find_error_lines,
    find_final_error,
    quote_failure,
)
from swarmdrill._internal.execution.steps import CommandExit, StepRun
from swarmdrill._internal.explain.step_errors import MAX_STEPS, collect_step_errors
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.pipeline.outcome import StepErrors
from swarmdrill._internal.request.drill_file import Step

CANNOT_STAT = "tar: uploads: Cannot stat: No such file or directory"


@pytest.mark.parametrize(
    "line",
    [
        CANNOT_STAT,
        'pg_dump: error: database "shop" does not exist',
        "./backup.sh: line 4: restic: command not found",
        "manager1 : ok=3 unreachable=0 failed=1",
    ],
)
def test_error_is_found_once_among_other_output(line: str) -> None:
    assert find_error_lines(f"swarm/\n{line}\nswarm/raft\n{line}\ndone\n") == (line,)


@pytest.mark.parametrize(
    "line",
    [
        "swarm.tar.gz: OK",
        "no errors were found",
        "manager1 : ok=3 unreachable=0 failed=0",
        "+ trap 'echo failed' ERR",
        "tar: Removing leading `/' from member names",
        "volumes/app_logs/_data/error.log",
    ],
)
def test_harmless_line_is_not_an_error(line: str) -> None:
    assert find_error_lines(line) == ()


@pytest.mark.parametrize(
    ("line", "shown"),
    [
        ("error: cannot reach postgres://app:hunter2@db/shop", "error: cannot reach postgres://app:[redacted]@db/shop"),
        ("failed: mysqldump --password='hunter 2' shop", "failed: mysqldump --password=[redacted] shop"),
        ("invalid token SWMTKN-1-abc123-def456", "invalid token SWMTKN-[redacted]"),
        ("\x1b[31merror\x1b[0m:\tbell\x07", "error: bell"),
    ],
)
def test_secrets_and_control_characters_are_removed(line: str, shown: str) -> None:
    assert find_error_lines(line) == (shown,)


def test_only_the_beginnings_of_the_first_errors_are_kept() -> None:
    lines = find_error_lines("\n".join(f"error {number}: {'x' * 999}" for number in range(1, 99)))
    assert [len(each) for each in lines] == [MAX_LINE_LENGTH] * MAX_LINES
    assert lines[0].startswith("error 1:")


@pytest.mark.parametrize(
    ("before", "error", "after"),
    [
        ("", r"Rdbms\DBReadOnlyError from line 9 of /a.php: Database is read-only", "#0 /a.php(3): error()\n#1 {main}"),
        ("", "PHP Fatal error: Uncaught PDOException: gone", "Stack trace:\n#0 {main}\n  thrown in /a.php on line 3"),
        (
            'Exception in thread "main" java.lang.RuntimeException\n\tat a.B.main(B.java:3)',
            "Caused by: java.io.IOException: disk is full",
            "\tat a.Log.error(Log.java:9)\n\t... 3 more",
        ),
        (
            "  throw new TypeError(why)\n  ^",
            "TypeError: no rows",
            "    at load (/a.js:1:7)\n    at node:internal/main:28:49 {\n  severity: 'FATAL'\n}\n\nNode.js v18.20.4",
        ),
        (
            'Traceback (most recent call last):\n  File "a.py", line 1, in load\n    raise error',
            "sqlalchemy.exc.OperationalError: locked",
            "[SQL: select 1]\n(Background on this error at: its manual)",
        ),
        ("TypeError: handled\n    at load (/a.js:1:7)", CANNOT_STAT, ""),
        ("warning: old format", "no backup today", ""),
    ],
)
def test_error_is_quoted_instead_of_its_stack_trace(before: str, error: str, after: str) -> None:
    assert find_final_error(f"{before}\n{error}\n{after}\n") == error


def test_error_is_found_above_a_trace_that_fills_the_tail() -> None:
    trace = "#0 /a.php(3): error()\n#1 {main}"
    assert find_final_error(trace, find_error_lines(f"PDOException: gone\n{trace}")) == "PDOException: gone"


BUSYBOX_USAGE = """\
BusyBox v1.35.0 (Debian 1:1.35.0-4) multi-call binary.

Usage: find [-HL] [PATH]... [OPTIONS] [ACTIONS]

Search for files and perform actions on them.
First failed action stops processing of current file.
\t-quit\t\tExit
"""
TAR_GAVE_UP = "tar: Exiting with failure status due to previous errors"


@pytest.mark.parametrize(
    ("output", "quoted"),
    [
        (f"saved 3 files\nfind: unrecognized: -delete\n{BUSYBOX_USAGE}", "find: unrecognized: -delete"),
        (f"find: bad -x\n{BUSYBOX_USAGE}{CANNOT_STAT}\n", f"find: bad -x ... {CANNOT_STAT}"),
        ("ls: unrecognized option '--x'\nTry 'ls --help' for more information.\n", "ls: unrecognized option '--x'"),
        ("starting\nUsage: ./backup.sh DIRECTORY\n  -q  be quiet\n", "Usage: ./backup.sh DIRECTORY"),
        (f"{CANNOT_STAT}\n{TAR_GAVE_UP}\n", f"{CANNOT_STAT} ... {TAR_GAVE_UP}"),
        ("+ echo no backup today\nno backup today\n+ exit 1\n", "no backup today"),
        ("+ test -s dump.sql\n", "+ test -s dump.sql"),
        (f'WARNING: old format\nERROR: role "postgres" already exists\n{CANNOT_STAT}\n', CANNOT_STAT),
        (f"Disk usage: 93%\nusage: 93% of the disk\n{CANNOT_STAT}\n", CANNOT_STAT),
        ("", ""),
    ],
)
def test_failed_step_is_quoted_by_its_first_error(output: str, quoted: str) -> None:
    assert quote_failure(output, find_error_lines(output)) == quoted


def test_usage_text_holds_no_errors() -> None:
    assert find_error_lines(f"find: unrecognized: -delete\n{BUSYBOX_USAGE}") == ("find: unrecognized: -delete",)


def step_run(command: str, machine: str, *lines: str, exit_code: int = 0) -> StepRun:
    """Return the run of a backup step in whose output these error `lines` were found."""
    result = CommandExit(exit_code, interruption=NO_MESSAGE, output_tail="", error_lines=lines)
    return StepRun("backup", machine, Step(run=command, name=command), result, started_at=0, ended_at=1)


def test_errors_repeated_in_both_backups_and_on_several_machines_are_listed_once() -> None:
    runs = [step_run("./backup.sh", name, CANNOT_STAT) for name in ("manager1", "worker1")] * 2
    assert collect_step_errors([*runs, step_run("true", "manager1")], []) == (
        StepErrors("backup", "./backup.sh", ("manager1", "worker1"), (CANNOT_STAT,)),
    )


def test_failed_steps_and_affected_machines_are_kept_when_there_are_too_many() -> None:
    """Only `MAX_STEPS` steps are listed. A step that failed, or ran on a machine with a finding, has priority."""
    noise = [step_run(f"noise {number}", "manager1", "warning") for number in range(MAX_STEPS)]
    runs = [*noise, step_run("archive", "worker1", CANNOT_STAT), step_run("copy", "manager2", "error", exit_code=1)]
    errors = collect_step_errors(runs, [Reason(Cause.DATA_EMPTY, message("lost"), "worker1")])
    assert [each.step for each in errors] == ["noise 0", "noise 1", "archive", "copy"]


def test_name_of_an_option_is_no_error():
    error = "invalid argument for --update-order"
    assert find_error_lines(f"docker service update --update-failure-action pause db\n{error}") == (error,)
