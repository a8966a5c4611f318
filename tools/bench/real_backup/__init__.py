"""A nightly backup of a database and its uploads, and the drill that restores it."""

import gzip
import hashlib
import io
import os
import shutil
import subprocess
import tarfile
import time
from datetime import UTC, datetime
from pathlib import Path

from bench.timing import time_command
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import quoted

PROCEDURE = Path(__file__).resolve().parent
_IMAGE = "cases/pg:1"
_DAY = 86400
# One megabyte of a backup has 18 uploads of 50 kB, and 3,000 rows that compress to about 100 kB.
_UPLOADS_PER_MB, _UPLOAD_BYTES, _ROWS_PER_MB = 18, 50_000, 3000


def write_backup(directory: Path, megabytes: int, nights: int = 1) -> Path:
    """Write a copy of the backup's destination, whose earlier nights repeat the last, and return `directory`."""
    if subprocess.run(["docker", "image", "inspect", _IMAGE], capture_output=True, check=False).returncode:
        raise UsageProblem(quoted(f"the image {_IMAGE} is missing: run `python tests/build_images.py`"))
    (node := directory / "manager1").mkdir(parents=True)
    last_night = time.time() - 3600
    uploads, dump = _name_files(node, last_night)
    _write_uploads(uploads, megabytes * _UPLOADS_PER_MB, last_night)
    _write_dump(dump, megabytes * _ROWS_PER_MB)
    for age in range(nights):
        written = last_night - age * _DAY
        for newest, file in zip((uploads, dump), _name_files(node, written), strict=True):
            if file != newest:
                shutil.copyfile(newest, file)
            os.utime(file, (written, written))
    os.sync()  # otherwise the first run would compete with these writes
    return directory


def time_verify(backup: Path, reports: Path) -> float:
    """Return the duration of `verify --drill`. Raises LabBroken unless the backup is good."""
    return time_command(reports, "verify", f"--drill={PROCEDURE / 'drill.yaml'}", str(backup))


def _name_files(directory: Path, written: float) -> tuple[Path, Path]:
    day = datetime.fromtimestamp(written, UTC).date()
    return directory / f"uploads-{day}.tar.gz", directory / f"db-{day}.sql.gz"


def _write_uploads(archive: Path, count: int, written: float) -> None:
    with tarfile.open(archive, "w:gz", compresslevel=0) as tar:  # like photos, random bytes do not compress
        for number in range(count):
            member = tarfile.TarInfo(f"{number % 100}/{number}.jpg")
            member.size, member.mtime = _UPLOAD_BYTES, int(written)
            tar.addfile(member, io.BytesIO(os.urandom(_UPLOAD_BYTES)))


def _write_dump(file: Path, rows: int) -> None:
    with gzip.open(file, "wt", compresslevel=1, encoding="ascii") as dump:
        dump.write("--\n-- PostgreSQL database dump\n--\n\nCREATE TABLE invoices (id integer, reference text);\n")
        dump.write("COPY invoices (id, reference) FROM stdin;\n")
        dump.writelines(f"{number}\t{hashlib.sha224(b'%d' % number).hexdigest()}\n" for number in range(rows))
        dump.write("\\.\n\nALTER TABLE invoices ADD PRIMARY KEY (id);\n")
        dump.write("\n--\n-- PostgreSQL database dump complete\n--\n")
