"""Check a stack's env files before Docker reads them, because its errors quote the line, which may hold a password."""

import codecs
from pathlib import Path

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.request.file_sizes import require_text_size


def require_valid_env_file(path: Path) -> None:
    """Raise UsageProblem if the file is too large or Docker would reject a line (docker/cli, pkg/kvfile)."""
    require_text_size(path)
    try:
        content = path.read_bytes() if path.is_file() else b""
    except OSError:
        return  # Docker reports that
    for number, encoded in enumerate(content.removeprefix(codecs.BOM_UTF8).split(b"\n"), 1):
        try:
            line = encoded.decode().lstrip()  # Docker accepts only UTF-8, unlike `text_file`
        except UnicodeDecodeError:
            error = message("{file}:{line}: invalid text encoding; save the file as UTF-8", file=path, line=number)
            raise UsageProblem(error) from None
        name = line.partition("=")[0]
        if line and not line.startswith("#") and (not name or " " in name or "\t" in name):
            error = message(
                "{file}:{line}: Docker rejects this line. Write NAME=VALUE on one line, without `export` or spaces "
                "before the `=`.",
                file=path,
                line=number,
            )
            raise UsageProblem(error)
