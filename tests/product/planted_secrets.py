"""Plant a password wherever a stack can hold one, and search a command's output and reports for it."""

import re
import zipfile
from base64 import b64decode
from collections.abc import Iterator
from pathlib import Path
from subprocess import CompletedProcess

from product.running import Product

PASSWORD = "planted-4711"
# Compose settings of a service. The variable's name does not suggest a secret.
SERVICE_SETTINGS = {
    "environment": {"WORD": PASSWORD},
    "labels": {"auth": PASSWORD},
    "logging": {"driver": "json-file", "options": {"tag": PASSWORD}},
    "healthcheck": {"test": f"true {PASSWORD}", "interval": "2s"},
}
_BASE64 = re.compile(rb"[A-Za-z0-9+/]{16,}")


def run_without_leak(
    product: Product, *arguments: str, reports: Path | None = None, status: int = 0
) -> CompletedProcess[str]:
    """Run a command, which must exit with `status` and keep the password out of its output, `reports` and export."""
    options = (f"--reports-dir={reports}", "--export=always") if reports else ()
    process = product.swarmdrill(*arguments, *options, seconds=1200)
    assert process.returncode == status, process.stdout + process.stderr
    assert PASSWORD not in process.stdout + process.stderr
    if reports:
        assert (reports / "html" / "index.html").is_file()
        assert [*reports.glob("events*.jsonl")]
        assert find_leaks(reports) == []
    return process


def find_leaks(directory: Path) -> list[str]:
    """Return the files that have the password, even in an archive, or in base64 as in a config or Allure's page."""
    return [name for name, content in _read_files(directory) if _has_password(content)]


def _read_files(directory: Path) -> Iterator[tuple[str, bytes]]:
    for file in filter(Path.is_file, sorted(directory.rglob("*"))):
        if file.suffix == ".zip":
            with zipfile.ZipFile(file) as archive:
                yield from ((f"{file}/{name}", archive.read(name)) for name in archive.namelist())
        else:
            yield str(file), file.read_bytes()


def _has_password(content: bytes) -> bool:
    decoded = (b64decode(each[: len(each) // 4 * 4]) for each in _BASE64.findall(content))
    return PASSWORD.encode() in content or any(map(_has_password, decoded))
