"""How much of a host a class of twenty takes, as trainer and trainees use it: `make bench ARGS=--class`."""

import json
import socket
import subprocess
import time
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from bench.parts.procedures import collected
from bench.today import Seconds, Subject
from swarmdrill.base.errors import LabBroken, UsageProblem
from swarmdrill.base.messages import quoted, said
from swarmdrill.host import resources
from swarmdrill.host.host import this_host
from swarmdrill.machines.containers.provider import LABEL
from swarmdrill.machines.lab import Lab
from swarmdrill.training.classroom import roster
from swarmdrill.training.classroom.roster import SWARMDRILL

LABS = 20
AT_WORK = 3
IDLE_SECONDS = 15
CLASS = (*SWARMDRILL, "class")
SSH = ("ssh", "-F", "none", "-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=/dev/null", "-oLogLevel=ERROR")


def measure(rounds: int) -> Mapping[str, list[float]]:
    """Of each thing in each round, by name. Raises LabBroken where a lab does not form, or loses a manager."""
    if roster.file().exists():
        raise UsageProblem(said("a class is up here: `swarmdrill class down` ends it"))
    subject = Subject()
    subject.prepare()
    return collected(each for _ in range(rounds) for each in _round())


def _round() -> Iterator[Seconds]:
    available = resources.memory("MemAvailable")
    try:
        yield {"class, up": _seconds(*CLASS, "up", f"--labs={LABS}")}
        labs = [seat.lab for seat in roster.read().seats]
        before = [(_used(lab), time.monotonic()) for lab in labs]
        time.sleep(IDLE_SECONDS)
        for lab, (then, at) in zip(labs, before, strict=True):
            now = _used(lab)
            idle = (now["cpu"] - then["cpu"]) / 1e9 / (time.monotonic() - at)
            yield {"class, idle": idle, "class, processes": now["memory"] / 1e6, "class, disk": _disk(lab) / 1e6}
        yield {"class, memory": (available - resources.memory("MemAvailable")) / LABS / 1e6}
        yield from _at_work(labs)
    finally:
        down = _seconds(*CLASS, "down")
    yield {"class, down": down}


def _at_work(labs: Sequence[Lab]) -> Iterator[Seconds]:
    with subprocess.Popen([*CLASS, "serve", "--port=0"], stdout=subprocess.PIPE, text=True) as server:
        try:
            assert server.stdout is not None
            logins = [(*SSH, *server.stdout.readline().split()[1:]) for _ in labs]
            whole = "ssh manager1 test $(docker node ls | grep -cE 'Ready.*(Leader|Reachable)') = 3"
            yield from ({"class, login": _seconds(*login, whole)} for login in logins)
            with ThreadPoolExecutor(AT_WORK) as pool:
                starts = pool.map(lambda login: _seconds(*login, "challenge start missing-manager"), logins[:AT_WORK])
                yield from ({"class, start": seconds} for seconds in starts)
            for login in logins[:AT_WORK]:
                yield {"class, check": _seconds(*login, "challenge check", status=1)}
                _seconds(*login, "challenge solve")
            time.sleep(IDLE_SECONDS)
            yield from ({"class, challenge": _used(lab)["memory"] / 1e6} for lab in labs[:AT_WORK])
        finally:
            server.terminate()


def _seconds(*command: str, status: int = 0) -> float:
    started = time.monotonic()
    ended = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if ended.returncode != status:
        raise LabBroken(quoted(f"{command[-1]}: status {ended.returncode}\n{ended.stdout}{ended.stderr}"))
    return time.monotonic() - started


def _machines(lab: Lab) -> list[str]:
    return this_host().docker("ps", "--quiet", f"--filter=label={LABEL}={lab.id}").split()


def _used(lab: Lab) -> Counter[str]:
    """Nanoseconds of `cpu`, and bytes of anonymous `memory`. `docker stats` prints neither, so the API is asked."""
    used: Counter[str] = Counter()
    for machine in _machines(lab):
        request = f"GET /containers/{machine}/stats?stream=false&one-shot=true HTTP/1.0\r\n\r\n"
        with socket.socket(socket.AF_UNIX) as engine:
            engine.connect(this_host().engine.removeprefix("unix://"))
            engine.sendall(request.encode())
            stats = json.loads(engine.makefile("rb").read().partition(b"\r\n\r\n")[2])
        memory = stats["memory_stats"]["stats"]
        used["memory"] += memory["anon" if "anon" in memory else "total_rss"]  # control groups of version 2, or 1
        used["cpu"] += stats["cpu_stats"]["cpu_usage"]["total_usage"]
    return used


def _disk(lab: Lab) -> int:
    """Bytes that the machines' volumes take. Only root can read them."""
    volumes = this_host().docker("volume", "ls", "--format={{.Mountpoint}}", f"--filter=label={LABEL}={lab.id}")
    return sum(file.lstat().st_blocks * 512 for volume in volumes.splitlines() for file in Path(volume).rglob("*"))
