"""What the load of an upgrade costs, and how exact it is: `make bench ARGS=--load`."""

import json
import subprocess
import sys
import threading
import time
from collections.abc import Mapping
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from resource import RUSAGE_CHILDREN, getrusage
from statistics import quantiles

from bench.parts.procedures import collected
from bench.today import Seconds
from swarmdrill.base import places
from swarmdrill.base.errors import LabBroken
from swarmdrill.base.messages import quoted
from swarmdrill.upgrade.load import PER_SECOND

ASKER = places.PACKAGE / "drill" / "on_machines" / "ask-pages"
# Longer than the time between two requests: who waited for each answer would fall behind.
DELAY = 0.1
ANSWERS = 500


class _Delaying(BaseHTTPRequestHandler):
    """Says in its answer for how long it has really kept the request: a sleep ends late, by milliseconds at times."""

    def setup(self) -> None:
        self.taken = time.monotonic()
        super().setup()

    def do_GET(self) -> None:
        time.sleep(DELAY)
        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: 8\r\n\r\n%8.6f" % (time.monotonic() - self.taken))


def measure(rounds: int) -> Mapping[str, list[float]]:
    """Of each thing in each round, by name. Raises LabBroken where an answer is no good."""
    return collected(_load() for _ in range(rounds))


def _load() -> Seconds:
    """Ask a server on loopback that delays by a known time: the share of a core, and by how much the times are off."""
    with ThreadingHTTPServer(("127.0.0.1", 0), _Delaying) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        # No answer is the empty one that is asked for, so each is quoted.
        asked = {"interval": 1 / PER_SECOND, "pages": [[f"http://127.0.0.1:{server.server_port}/", None, ""]]}
        before, began = getrusage(RUSAGE_CHILDREN), time.monotonic()
        try:
            answers = _answers(json.dumps(asked))
        finally:
            server.shutdown()
    after = getrusage(RUSAGE_CHILDREN)
    if bad := [each for each in answers if each[4:6] != ["another", "answer:"]]:
        raise LabBroken(quoted(f"{len(bad)} answers were no good: {' '.join(bad[0])}"))
    used = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    errors = [abs(float(late) + float(took) - float(kept)) for _, _, late, took, *_, kept in answers]
    return {"load": used / (time.monotonic() - began), "load, error": quantiles(errors, n=100)[-1]}


def _answers(asked: str) -> list[list[str]]:
    """The words of the first lines that the program writes."""
    with subprocess.Popen([sys.executable, ASKER], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as asker:
        assert asker.stdin
        assert asker.stdout
        try:
            asker.stdin.write(asked)
            asker.stdin.close()
            return [asker.stdout.readline().split() for _ in range(ANSWERS)]
        finally:
            asker.kill()
