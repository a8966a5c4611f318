"""Run the script and read the commands of docs/recipes.md."""

import hashlib
import os
import re
import subprocess
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from product.checkout import ROOT
from swarmdrill._internal.execution.error_lines import find_error_lines, is_harmless

SCRIPT = ROOT / "examples" / "recipes" / "service-data.sh"
PAGE = (ROOT / "docs" / "recipes.md").read_text(encoding="utf-8")
BLOCKS = {each.partition("\n")[0]: re.findall("(?s)```sh\n(.*?)```", each) for each in PAGE.split("\n## ")}


@dataclass
class Run:
    status: int
    output: str

    def assert_succeeded(self) -> None:
        assert self.status == 0, self.output
        assert [line for line in find_error_lines(self.output) if not is_harmless(line)] == [], self.output

    def assert_refused(self, reason: str = "") -> None:
        assert self.status, self.output
        assert reason in self.output, self.output
        assert "Restored" not in self.output

    @property
    def kept(self) -> Path:
        """Return the newest directory that the script offers to go back to."""
        self.assert_succeeded()
        return Path(re.findall(r"\.sh go-back \S+ (.*)", self.output)[-1].replace("\\", ""))


def run_script(state: Path, *words: object, stop: Callable[[], object] | None = None) -> Run:
    """Run the script as on a worker. When it asks for the service to be stopped, call `stop`, or else interrupt it."""
    environment = os.environ | {"SERVICE_DATA_STATE": str(state), "LC_ALL": "C"}
    command, output = [SCRIPT, *map(str, words)], ""
    with subprocess.Popen(
        command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, errors="replace"
    ) as process:
        for line in process.stdout:
            output += line
            if line.startswith("Waiting for"):
                (stop or process.terminate)()
    return Run(process.returncode, output)


def fingerprint(directory: Path) -> dict[Path, tuple[int, int, str]]:
    """Return the owner, mode and digest of everything in the directory."""
    return {
        path.relative_to(directory): (
            path.lstat().st_uid,
            path.lstat().st_mode,
            hashlib.sha256(path.read_bytes()).hexdigest() if path.is_file() else "",
        )
        for path in (directory, *directory.rglob("*"))
    }
