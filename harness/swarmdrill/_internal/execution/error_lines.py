"""Pick the error messages out of a step's output, and make them safe to show in a report.

A step's standard output and standard error share one file, and tools such as Ansible print errors on either. So the
lines are chosen by their words and their form. A known error may fail a step that exited 0, or show that the drill
file (exit 2) or the lab (exit 3) caused a failure. It never turns a failure into a pass.
"""

import re
from collections.abc import Sequence

from swarmdrill._internal.base.redaction import mask_output, mask_passwords, redact
from swarmdrill._internal.base.secret_values import cut_outside_secrets
from swarmdrill._internal.base.text import strip_terminal_codes
from swarmdrill._internal.execution.shell_traces import are_commands_delimited, drop_traced_commands, split_at_traces

MAX_LINES, MAX_LINE_LENGTH = 5, 200
_ERROR_WORDS = (
    r"\b(error|fatal|panic|warning|failed|failure|cannot|can't|could not|couldn't|unable to|denied|refused|invalid"
    r"|no such|no space|not found|not exist|not permitted|missing|unexpected|timed out|abort(ed|ing)|skipping"
    r"|not a tty|noauth|wrongpass|insufficient|not a docker command|unknown command|unknown (shorthand )?flag)\b"
)
# For GNU grep, which ignores case, to preselect the lines of a long output.
ERROR_PATTERN = rf"{_ERROR_WORDS}|(error|exception)\b"
_ERROR = re.compile(_ERROR_WORDS, re.IGNORECASE)
_EXCEPTION = re.compile(r"(Error|Exception)(:|$| from line | in thread | \[)")
_PYTHON_FRAME = re.compile(r'\s*File ".*", line \d+')
# Those of Python, of PHP, and of Java and Node.js.
_FRAME = re.compile(rf"{_PYTHON_FRAME.pattern}|#\d+ (\S+\(\d+\):|\[internal|\{{main)|\s*at .*(\(.*\)|:\d+:\d+)")
_QUOTED_SOURCE = re.compile(r"\s*(raise|throw) ")
_TRACE_FOOTER = re.compile(r"\s|\(Background on this error")  # the latter is SQLAlchemy's
_MAX_LINES_AFTER_TRACE = 30  # Node.js prints each property of the error there
# Commands traced by `set -x`, file names on their own, counts of zero such as Ansible's `failed=0`, and the names of
# options such as `--update-failure-action`.
_HARMLESS = re.compile(
    r"^\++ .*|^\S*/\S*$|\b(0|no) (error|warning|fail|missing)\w*|\b\w+=0\b|(?<!\S)--\w+(-\w+)+", re.IGNORECASE
)
_TRACED_COMMAND = re.compile(r"\++ ")
_TRACED_ECHO = re.compile(r"\A\S+ (echo|printf) ")
_USAGE = re.compile(r"\s*usage:\s+(?:\S*/)?(?P<program>[a-z]\S*)", re.IGNORECASE)
_HELP_HINT = re.compile(r"(Try|See|Run) \W.* (--help|-h)\b")
_DIAGNOSTIC = re.compile(r"(?:\S*/)?(?P<program>[a-z][\w.-]*|Error[\w ]*|ERROR|FATAL|Fatal): \S")  # `program: message`
_BANNER_LINES = 3  # a program may print its version between its error and its usage text
WARNING_WORD = re.compile(r"\bwarning\b", re.IGNORECASE)
_NOTICE_WORD = re.compile(r"(?i)\b(warn|notice|note|info|hint)[:\]]|deprecat")
_STATES_FAILURE = re.compile(r"(?i)error|exception|fatal|panic|fail|can(no|')t|denied|refused|no such|no space|: \S")
# What correct dumps and restores print too. A new server already has the image's own role and database.
_EXPECTED_ERRORS = re.compile(
    r'(role|database) "[^"]+" already exists|schema "public" already exists|current user cannot be dropped'
    r"|cannot drop the currently open database|does not exist, skipping"
    r"|Using a password (on|with) .*command line|\b0 document\(s\) failed"
    r"|A partial dump from a server that has GTIDs"  # which MySQL has by default from 9.5
)
# What Docker prints in any lab, because no registry answers, or because of the host's kernel.
_LAB_NOTICES = re.compile(
    r"could not be accessed on a registry to record|^its digest\. Each node will access|^possibly leading to different"
    r"|^versions of the image\.$|^unable to pin image \S+ to digest|^WARNING: (No \w+ [\w .]*support$|bridge-nf-call)"
    r"|^WARNING: Support for cgroup v1|^Since --detach=false was not|^In a future release, --detach=false"
)


def find_error_lines(output: str) -> tuple[str, ...]:
    """Return the first distinct error messages in `output`: redacted, shortened and without control characters."""
    lines, complaints = _drop_help(redact(strip_terminal_codes(output)).splitlines())
    errors = (_make_safe(line) for line in lines if line in complaints or _is_error(line))
    return tuple(sorted(dict.fromkeys(errors), key=is_harmless))[:MAX_LINES]  # harmless ones must not crowd others out


def quote_failure(output_tail: str, error_lines: Sequence[str]) -> str:
    """Return a failed step's first error, and after it the line with which the step ended, if that is another."""
    final = find_final_error(output_tail, error_lines)
    first = next((line for line in error_lines if not is_harmless(line) and not WARNING_WORD.search(line)), final)
    return final if first in (final, _make_safe(final)) else f"{first} ... {final}"


def _drop_help(lines: Sequence[str]) -> tuple[list[str], set[str]]:
    """Return the lines without Docker's routine notices and programs' usage texts, and the complaints before those.

    A usage text that follows no complaint keeps its first line, which is then the error itself.
    """
    kept: list[str] = []
    complaints = set()
    is_in_usage = False
    for line in filter(str.strip, lines):
        if _LAB_NOTICES.search(line):
            continue
        if _HELP_HINT.match(line) and kept:
            complaints.add(kept[-1])
        elif usage := _USAGE.match(line):
            is_in_usage = True
            recent = range(max(len(kept) - _BANNER_LINES, 0), len(kept))
            own = [number for number in recent if _names_program(kept[number], usage["program"])]
            if own:
                del kept[own[-1] + 1 :]
            elif not kept or not _is_error(kept[-1]):
                kept.append(line)
            complaints.add(kept[-1])
        elif not is_in_usage or _DIAGNOSTIC.match(line) or _TRACED_COMMAND.match(line):
            is_in_usage = False
            kept.append(line)
    return kept, complaints


def _names_program(line: str, program: str) -> bool:
    diagnostic = _DIAGNOSTIC.match(line)
    return diagnostic is not None and diagnostic["program"] == program


def find_final_error(output_tail: str, error_lines: Sequence[str] = ()) -> str:
    """Return a failed program's last line, or the error of the stack trace with which it ended.

    Usage texts and the commands that `set -x` traces do not count. `error_lines` are those of the whole output, for
    a trace that is longer than the tail.
    """
    lines, _ = _drop_help(redact(strip_terminal_codes(output_tail)).strip().splitlines())
    lines = [line for line in lines if not _TRACED_COMMAND.match(line)] or lines or [""]
    last_frame = max((number for number, line in enumerate(lines) if _FRAME.match(line)), default=None)
    if last_frame is None or len(lines) - last_frame > _MAX_LINES_AFTER_TRACE:
        return lines[-1]
    if _is_error(lines[-1]) and not _TRACE_FOOTER.match(lines[-1]):  # a later command may have failed
        return lines[-1]
    if _PYTHON_FRAME.match(lines[last_frame]):  # only Python prints the error after the trace
        candidates = [line for line in lines[last_frame + 1 :] if line[:1].strip()]
    else:
        errors = [*filter(_is_error, reversed([*error_lines, *lines[:last_frame]]))]
        candidates = [*filter(_EXCEPTION.search, errors)] or errors
    return _make_safe(candidates[0]) if candidates else lines[-1]


def _is_error(line: str) -> bool:
    if _FRAME.match(line) or _QUOTED_SOURCE.match(line):
        return False
    words = _HARMLESS.sub("", line)
    return bool(_ERROR.search(words) or _EXCEPTION.search(words))


def is_harmless(line: str) -> bool:
    """Whether a correct procedure prints this error too."""
    return bool(_EXPECTED_ERRORS.search(line))


def is_notice(line: str) -> bool:
    """Whether an error line is a warning, or only mentions a problem without stating that something failed."""
    return bool(WARNING_WORD.search(line) or _NOTICE_WORD.search(line)) or not _STATES_FAILURE.search(line)


def hide_traces(output: str) -> str:
    """Return the output without a shell's trace.

    Where the trace does not show the end of a command, only errors and what the command echoes follow it.
    """
    if are_commands_delimited(output):
        return drop_traced_commands(output)
    kept = []
    for command, printed in split_at_traces(output):
        for line in printed.splitlines(keepends=True):
            is_echoed = _TRACED_ECHO.search(command) and line.strip() in command
            if not command or is_echoed or _is_error(line) or _DIAGNOSTIC.match(line):
                kept.append(line)
    return "".join(kept)


def quote_output(output: str) -> str:
    """Return what a report may show of a script's output."""
    return mask_output(hide_traces(strip_terminal_codes(output)))


def safe_lines(output: str) -> list[str]:
    """Return all non-empty lines of `output` that a report may show, masked and shortened."""
    return [*filter(None, map(_make_safe, quote_output(output).splitlines()))]


def _make_safe(line: str) -> str:
    line = "".join(filter(str.isprintable, " ".join(line.split())))
    if mask_passwords(line) != line:  # a known value comes first, because the patterns would split it at a space
        line = mask_output(line)
    return line if len(line) <= MAX_LINE_LENGTH else f"{cut_outside_secrets(line, MAX_LINE_LENGTH - 3)}..."
