"""Format the status of the host's requirements, for `swarmdrill doctor` and `setup --check`."""

from collections.abc import Mapping, Sequence

from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.text import align_columns
from swarmdrill._internal.host.setup.requirements import Requirement
from swarmdrill._internal.host.tools import ToolStatus

SYMBOL_BY_SUCCESS = {True: "✓", False: "✗"}


def all_requirements_met(required: Sequence[Requirement], statuses: Mapping[str, ToolStatus]) -> bool:
    return all(statuses[each.name].ok for each in required if not each.optional)


def requirements_table(
    required: Sequence[Requirement], statuses: Mapping[str, ToolStatus], install_command: str
) -> str:
    """Return a table of the requirements (✓ met, ✗ missing, - missing but optional). `install_command` adds them."""
    rows: list[tuple[str, ...]] = [("", message("what"), message("on this machine"), message("purpose"))]
    for each in required:
        status = statuses[each.name]
        mark = "-" if each.optional and not status.ok else SYMBOL_BY_SUCCESS[status.ok]
        rows.append((mark, each.name, status.problem or status.version, each.purpose))
    lines = align_columns([*map(localized, row)] for row in rows)
    if not all_requirements_met(required, statuses):
        lines.append(localized(message("run `{remedy}` to install what is missing", remedy=install_command)))
    return "\n".join(lines)
