"""Measure the host resources that a class of twenty trainees uses: `make bench ARGS=--class`."""

import json
import socket
import subprocess
import time
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from bench.parts.procedures import collect_values
from bench.today import Seconds, Subject
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message, quoted
from swarmdrill._internal.host import resources
from swarmdrill._internal.host.host import this_host
from swarmdrill._internal.lab.machines.containers.provider import LAB_LABEL
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.training.classroom import roster
from swarmdrill._internal.training.classroom.roster import SWARMDRILL_COMMAND

LABS = 20
ACTIVE_TRAINEES = 3
IDLE_SECONDS = 15
CLASS = (*SWARMDRILL_COMMAND, "class")
SSH = ("ssh", "-F", "none", "-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=/dev/null", "-oLogLevel=ERROR")


def measure(rounds: int) -> Mapping[str, list[float]]:
    """Return the values of each round, by figure. Raises LabBroken if a lab does not form or loses a manager."""
    if roster.roster_file().exists():
        raise UsageProblem(message("a class is up here: `swarmdrill class down` ends it"))
    subject = Subject()
    subject.prepare()
    return collect_values(each for _ in range(rounds) for each in _round())


def _round() -> Iterator[Seconds]:
    available = resources.read_meminfo("MemAvailable")
    try:
        yield {"class, up": _time_command(*CLASS, "up", f"--labs={LABS}")}
        labs = [seat.lab for seat in roster.load_roster().seats]
        before = [(_resource_usage(lab), time.monotonic()) for lab in labs]
        time.sleep(IDLE_SECONDS)
        for lab, (then, at) in zip(labs, before, strict=True):
            now = _resource_usage(lab)
            idle = (now["cpu"] - then["cpu"]) / 1e9 / (time.monotonic() - at)
            yield {"class, idle": idle, "class, processes": now["memory"] / 1e6, "class, disk": _disk(lab) / 1e6}
        yield {"class, memory": (available - resources.read_meminfo("MemAvailable")) / LABS / 1e6}
        yield from _measure_trainees(labs)
    finally:
        down = _time_command(*CLASS, "down")
    yield {"class, down": down}


def _measure_trainees(labs: Sequence[Lab]) -> Iterator[Seconds]:
    with subprocess.Popen([*CLASS, "serve", "--port=0"], stdout=subprocess.PIPE, text=True) as server:
        try:
            assert server.stdout is not None
            logins = [(*SSH, *server.stdout.readline().split()[1:]) for _ in labs]
            check_managers = "ssh manager1 test $(docker node ls | grep -cE 'Ready.*(Leader|Reachable)') = 3"
            yield from ({"class, login": _time_command(*login, check_managers)} for login in logins)
            with ThreadPoolExecutor(ACTIVE_TRAINEES) as pool:
                starts = pool.map(
                    lambda login: _time_command(*login, "challenge start missing-manager"), logins[:ACTIVE_TRAINEES]
                )
                yield from ({"class, start": seconds} for seconds in starts)
            for login in logins[:ACTIVE_TRAINEES]:
                yield {"class, check": _time_command(*login, "challenge check", status=1)}
                _time_command(*login, "challenge solve")
            time.sleep(IDLE_SECONDS)
            yield from ({"class, challenge": _resource_usage(lab)["memory"] / 1e6} for lab in labs[:ACTIVE_TRAINEES])
        finally:
            server.terminate()


def _time_command(*command: str, status: int = 0) -> float:
    started = time.monotonic()
    ended = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    if ended.returncode != status:
        raise LabBroken(quoted(f"{command[-1]}: status {ended.returncode}\n{ended.stdout}{ended.stderr}"))
    return time.monotonic() - started


def _machines(lab: Lab) -> list[str]:
    return this_host().docker("ps", "--quiet", f"--filter=label={LAB_LABEL}={lab.id}").split()


def _resource_usage(lab: Lab) -> Counter[str]:
    """Return nanoseconds of `cpu` and bytes of anonymous `memory`, from the API: `docker stats` prints neither."""
    used: Counter[str] = Counter()
    for machine in _machines(lab):
        request = f"GET /containers/{machine}/stats?stream=false&one-shot=true HTTP/1.0\r\n\r\n"
        with socket.socket(socket.AF_UNIX) as engine:
            engine.connect(this_host().engine.removeprefix("unix://"))
            engine.sendall(request.encode())
            stats = json.loads(engine.makefile("rb").read().partition(b"\r\n\r\n")[2])
        memory = stats["memory_stats"]["stats"]
        used["memory"] += memory["anon" if "anon" in memory else "total_rss"]  # cgroup v2 or v1
        used["cpu"] += stats["cpu_stats"]["cpu_usage"]["total_usage"]
    return used


def _disk(lab: Lab) -> int:
    """Return the bytes that the lab's volumes occupy. Needs root."""
    volumes = this_host().docker("volume", "ls", "--format={{.Mountpoint}}", f"--filter=label={LAB_LABEL}={lab.id}")
    return sum(file.lstat().st_blocks * 512 for volume in volumes.splitlines() for file in Path(volume).rglob("*"))
