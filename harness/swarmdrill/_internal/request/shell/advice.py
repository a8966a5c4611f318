"""Word the line of drill.yaml that gives a step what it lacks, for `init`, the check and a lab's result."""

import json
import posixpath
from collections.abc import Sequence

from swarmdrill._internal.base.documents.yaml_lines import format_list
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.lab.machines.programs import find_package

ADD_TERMINAL = message(
    "If an operator runs it, add `tty: true` to the step. If cron or a timer does, remove -t from its docker command."
)


def advise_on_program(program: str, listed: Sequence[str], *, is_on_client: bool) -> Message:
    """Say how to install a program, given by its name or path. `listed` are the packages that the machine has."""
    key, name = "client" if is_on_client else "lab", posixpath.basename(program)
    package = find_package(name)
    is_where_debian_puts_it = posixpath.dirname(program) in ("", "/bin", "/sbin", "/usr/bin", "/usr/sbin")
    line = f"{key}: {{packages: {format_list(dict.fromkeys([*listed, package or 'PACKAGE']))}}}"
    if package and is_where_debian_puts_it:
        return message("Add `{line}` to the drill file.", line=line)
    place = "client" if is_on_client else "all"
    if package:
        link = f"provision: [{{run: ln -s /usr/bin/{name} {program}, on: {place}}}]"
        return message("Add `{line}` and `{other_line}` to the drill file.", line=line, other_line=link)
    target = program if "/" in program else f"/usr/local/bin/{name}"
    return message(
        "If production has it, add its Debian package with `{line}`, or `carry` it and add `{other_line}`.",
        line=line,
        other_line=f"provision: [{{run: install -D {name} {target}, on: {place}}}]",
    )


def advise_on_prompt(answer: str) -> Message:
    return message(
        "If an operator answers it, add the answer to the step, as in `{line}`.",
        line=f"stdin: {json.dumps(f'{answer}\n')}",
    )
