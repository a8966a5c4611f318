"""Time the tutorial's passing drill, and a retry of its failed restore."""

import shutil
import subprocess
from pathlib import Path

from bench.terminal import certify
from bench.timing import ROOT, Values, time_command, timed
from swarmdrill._internal.base.errors import ExitStatus

TUTORIAL = ROOT / "examples" / "tutorial"
_PROMPT = "(Enter finishes):"
_RETRY_PASSED = "The retry passed"
# Repairs the tutorial's restore without a new backup.
_CREATE_ROLE = 'docker exec "$db" psql -U postgres -c "create role shop login"\n'


def measure(scratch: Path, _round_number: int) -> Values:
    subprocess.run([ROOT / "tools/nightly/databases/images/build"], check=True, stdout=subprocess.DEVNULL)
    fixed = shutil.copytree(TUTORIAL, scratch / "fixed")
    shutil.copytree(TUTORIAL / "fixed", fixed, dirs_exist_ok=True)
    return {
        "tutorial": time_command(fixed / "reports", "certify", str(fixed / "drill.yaml")),
        "restore again": _time_retry(shutil.copytree(TUTORIAL, scratch / "flawed")),
    }


def _time_retry(project: Path) -> float:
    with certify(project, "--pause=failed") as terminal:
        terminal.expect("database-differs", _PROMPT)
        restore = project / "restore.sh"
        *first_lines, load_dump = restore.read_text(encoding="utf-8").splitlines(keepends=True)
        restore.write_text("".join([*first_lines, _CREATE_ROLE, load_dump]), encoding="utf-8")
        terminal.enter("r")
        seconds = timed(lambda: terminal.expect(_RETRY_PASSED, _PROMPT))
        terminal.enter("f")
        terminal.expect_exit(ExitStatus.FAILED)
    return seconds
