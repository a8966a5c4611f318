"""Archives of a manager's state, saved on a given day."""

import io
import os
import tarfile
import zipfile
from collections.abc import Mapping
from pathlib import Path

from fakes.logs.backup_builder import BackupBuilder

DAY = 86400
STATE = BackupBuilder(days=36500).build_files()


def tar(files: Mapping[str, bytes] = STATE, day: int = 1, prefix: str = "swarm/") -> bytes:
    """Return a tar archive whose files were written on that day of 1970."""
    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w") as archive:
        for name, data in files.items():
            about = tarfile.TarInfo(prefix + name)
            about.size, about.mtime = len(data), day * DAY
            archive.addfile(about, io.BytesIO(data))
    return content.getvalue()


def zipped() -> bytes:
    """Return a zip archive of `STATE`."""
    content = io.BytesIO()
    with zipfile.ZipFile(content, "w") as archive:
        for name, data in STATE.items():
            archive.writestr(f"swarm/{name}", data)
    return content.getvalue()


def save(name: str, content: bytes, day: int = 1) -> None:
    """Write a file, dated a minute after the files that `tar` gives that day."""
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_bytes(content)
    os.utime(name, (day * DAY + 60,) * 2)
