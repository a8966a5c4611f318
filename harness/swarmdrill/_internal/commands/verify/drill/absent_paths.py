"""Notice that a restore expects another layout than the copy of the backup has. No verdict depends on this."""

import os
import re
from collections.abc import Iterator, Sequence

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.verify.drill.layout import BackupPart
from swarmdrill._internal.request.drill_file import Step


def warn_of_absent_paths(steps: Sequence[Step], parts: Sequence[BackupPart]) -> Iterator[Message]:
    commands = "\n".join(step.run for step in steps if not step.service)  # a container has paths of its own
    for part, name in _find_absent_entries(commands, parts):
        absent = message("The restore names {path}, which the backup lacks.", path=f"{part.target}/{name}")
        yield message("{first} {second}", first=absent, second=_describe_layout(part))


def advise_on_absent_path(output: str, parts: Sequence[BackupPart]) -> Message | None:
    """Return advice if a failed step's output names such a path. The name may be private, so it is left out."""
    for part, _ in _find_absent_entries(output, parts):
        absent = message("The step's output names a path that the backup lacks.")
        return message("{first} {second}", first=absent, second=_describe_layout(part))
    return None


def _describe_layout(part: BackupPart) -> Message:
    return message(
        "{source} stands for {target} on {machine}, so it needs the same subdirectories and files.",
        source=str(part.source),
        target=part.target,
        machine=part.machine,
    )


def _find_absent_entries(text: str, parts: Sequence[BackupPart]) -> Iterator[tuple[BackupPart, str]]:
    """Yield the entries of a `keep` directory that `text` names, and that no machine's copy has."""
    directories = [part for part in parts if part.kind == "keep" and part.source.is_dir()]
    for target in dict.fromkeys(part.target for part in directories):
        copies = [part for part in directories if part.target == target]
        # A name that continues with a variable or a wildcard is not complete.
        entry = rf"(?<![\w./-]){re.escape(target)}/([\w.-]*\w)(?=[/\s:;)]|['\"’](?![\w$*])|$)"  # noqa: RUF001
        for name in dict.fromkeys(re.findall(entry, text)):
            if not any(os.path.lexists(copy.source / name) for copy in copies):
                yield copies[0], name
