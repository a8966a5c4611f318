"""Measure `swarmdrill inspect` on a Raft log of 100,000 entries: time, memory and the share spent decrypting."""

import json
import subprocess
import sys
from collections.abc import Mapping
from pathlib import Path
from tempfile import TemporaryDirectory

ROOT = Path(__file__).resolve().parents[2]
ENTRIES = 100_000
SECONDS = 300

# Writes the backup with the tests' helper. Services of 600 bytes are updated repeatedly.
_WRITE = """
import sys
from pathlib import Path
from fakes.logs.backup_builder import SERVICE, UPDATED, BackupBuilder, encode_object
written = BackupBuilder(days=36500)
for number in range(int(sys.argv[2])):
    service = encode_object(f"s{number % 100}", f"web{number % 100}", number + 3, color="x" * 500)
    written.change(SERVICE, service, UPDATED)
written.write_to(Path(sys.argv[1]))
"""
# Decryption is timed in a separate run, because reading the clock takes longer than decrypting an entry.
_INSPECT = """
import contextlib, json, os, resource, sys, time
from swarmdrill._internal.backup.inspector.keys import Keyring
from swarmdrill._internal.cli.main import main
opened, inner = 0.0, Keyring.decrypt
def timed(*arguments):
    global opened
    started = time.perf_counter()
    try:
        return inner(*arguments)
    finally:
        opened += time.perf_counter() - started
if sys.argv[2] == "opening":
    Keyring.decrypt = timed
started = time.perf_counter()
with open(os.devnull, "w") as nowhere, contextlib.redirect_stdout(nowhere):
    assert main(["inspect", sys.argv[1]]) == 0
seconds = time.perf_counter() - started
print(json.dumps([seconds, opened, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024]))
"""


def measure_long_log(entries: int = ENTRIES) -> Mapping[str, float]:
    """Return the seconds, the peak memory in MB, and the share of the time spent decrypting."""
    with TemporaryDirectory() as scratch:
        _python(_WRITE, scratch, str(entries))
        seconds, _, megabytes = json.loads(_python(_INSPECT, scratch, "all"))
        whole, opened, _ = json.loads(_python(_INSPECT, scratch, "opening"))
    return {"long log": seconds, "long log, memory": megabytes, "long log, opening": opened / whole}


def _python(code: str, *arguments: str) -> str:
    environment = {"PYTHONPATH": f"{ROOT / 'harness'}:{ROOT / 'tests'}", "PATH": "/usr/bin:/bin", "HOME": "/"}
    command = [sys.executable, "-c", code, *arguments]
    return subprocess.check_output(command, env=environment, text=True, timeout=SECONDS)


if __name__ == "__main__":
    print(json.dumps(measure_long_log(), indent=2))
