"""Warn of scripts under `carry`, which are copied to the lab's machines, that cannot run there as intended."""

import re
from collections.abc import Iterator
from pathlib import Path

from swarmdrill._internal.base.documents.text_file import decode, find_byte_order_mark, read_script_bytes
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.request.carried_scripts import list_carried_files
from swarmdrill._internal.request.drill_file import LoadedDrill

# The text before a shell command: a line's start, an operator or a keyword, and then any VARIABLE=value assignments.
_COMMAND_START = r"(?m)(?:^|[;&|(]|\b(?:sudo|exec|then|do) )\s*(?:\w+=\S* +)*"
_SHELL = r"\b(?:ba|da|a|k|z)?sh\b"


def find_script_warnings(drill: LoadedDrill, commands: str) -> Iterator[Message]:
    """Warn of a byte order mark, CRLF, or no execute permission. `commands` has the code of all steps."""
    files = [*list_carried_files(drill)]
    executable_names = {file.name for file in files if file.stat().st_mode & 0o111}  # a step may mean that namesake
    for file in files:
        content = read_script_bytes(file)
        first_line = decode(content, errors="replace").partition("\n")[0]
        has_shebang = first_line.startswith("#!")
        is_shell = bool(re.search(_SHELL, first_line)) if has_shebang else _is_read_by_shell(file, commands)
        if not has_shebang and not is_shell:
            continue
        if find_byte_order_mark(content):
            yield message(
                "{file} starts with a byte order mark, which hides its #! line. Save it without one.", file=file
            )
        # Other interpreters accept CRLF, except in the #! line. NUL marks a program, or an archive after the script.
        is_shell_text = is_shell and b"\0" not in content
        if (has_shebang and first_line.endswith("\r")) or (is_shell_text and b"\r\n" in content):
            yield message("{file} has CRLF line endings, which break scripts on Linux. Convert them to LF.", file=file)
        # Match the script's path in command position (`./backup.sh`), not as an argument (`sh ./backup.sh`).
        as_command = rf"{_COMMAND_START}[\w./-]*/{re.escape(file.name)}(?![\w.])"
        if file.name not in executable_names and re.search(as_command, commands):
            yield message("{file} is not executable, but a step runs it. Run `chmod +x` on it.", file=file)


def _is_read_by_shell(file: Path, commands: str) -> bool:
    """Return whether a file without a #! line is named like a shell script, or a step runs or sources it."""
    if re.fullmatch(rf"\.{_SHELL}", file.suffix):
        return True
    reader = rf"(?:[\w/]*{_SHELL}|source|\.) +(?:(?:-\w*o \w+|-\w+|<) +)*"  # such as `bash -eo pipefail `
    path = rf"['\"]?(?:[\w./${{}}-]*/)?{re.escape(file.name)}(?![\w./=-])"
    return file.name in commands and bool(re.search(f"{_COMMAND_START}(?:{reader})?{path}", commands))
