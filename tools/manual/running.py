"""Run an example as a reader would, in a directory that holds only its files."""

import os
import shlex
import shutil
import subprocess
import sys
from pathlib import Path
from tempfile import mkdtemp

from manual.examples import ROOT, Example
from swarmdrill._internal.base import locations


class UnexpectedStatus(Exception):
    """An example's command did not end as the manual says that it does."""


def run(example: Example, directory: Path) -> str:
    """Return the command's output, with paths relative to `directory`. Raises UnexpectedStatus."""
    for name, source in example.files.items():
        if (ROOT / source).is_dir():
            leftovers = shutil.ignore_patterns("reports", ".swarmdrill")
            shutil.copytree(ROOT / source, directory / name, ignore=leftovers, dirs_exist_ok=True)
        else:
            shutil.copy(ROOT / source, directory / name)
    module = ["manual.clock", example.now.isoformat()] if example.now else ["swarmdrill"]
    script = f'swarmdrill() {{ {shlex.join([sys.executable, "-m", *module])} "$@"; }}\n{example.command}'
    environment = {**os.environ, "LC_ALL": "C.UTF-8", "COLUMNS": "110", "PYTHONUNBUFFERED": "1"}
    if example.needs != "lab":  # what this user has done before must not show
        environment["SWARMDRILL_STATE_DIR"] = str(directory / ".swarmdrill")
    result = subprocess.run(
        ["bash", "-ec", script],
        cwd=directory,
        env=environment,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="utf-8",
        check=False,
    )
    if result.returncode != example.status:
        problem = f"{example.name} exited {result.returncode} instead of {example.status}, in {directory}"
        raise UnexpectedStatus(f"{problem}:\n{result.stdout}")
    return _without_local_paths(result.stdout, directory)


def record(example: Example) -> None:
    """Run the example, and store its signed result or else its output. The directory of a failed run is kept."""
    directory = Path(mkdtemp(prefix="swarmdrill-manual-")).resolve()
    output = run(example, directory)
    for name, stored in (("certificate.json", example.certificate_file), ("upgrade.json", example.decision_file)):
        if (document := directory / "reports" / name).is_file():
            stored.write_text(_without_local_paths(document.read_text(encoding="utf-8"), directory), encoding="utf-8")
            break
    else:
        example.output_file.write_text(output, encoding="utf-8")
    shutil.rmtree(directory)


def _without_local_paths(text: str, directory: Path) -> str:
    text = text.replace(f"{locations.state_directory()}/", f"{locations.STATE_DIRECTORY_NAME}/")
    return text.replace(f"{directory}/", "").replace(f"{ROOT}/", "")
