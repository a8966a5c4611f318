"""Collect the host's hardware and software versions, which are stored with results so that runs can be compared.

Only programs that a run uses are listed. A program that does not respond has the version "".
"""

import importlib.metadata
import os
import platform
import re
from pathlib import Path
from typing import TypedDict

from swarmdrill._internal.host import client, engine, resources, tools
from swarmdrill._internal.host.client import DockerClient
from swarmdrill._internal.host.host import Host


class HostFacts(TypedDict):
    """The host's operating system, usable cores, memory, kernel and Docker Engine version ("" without one)."""

    system: str
    cores: int
    memory_gib: float
    kernel: str
    engine: str


def collect_host_facts(host: Host) -> HostFacts:
    return {
        "system": _os_name(),
        "cores": len(os.sched_getaffinity(0)),
        "memory_gib": round(resources.read_meminfo("MemTotal") / 2**30, 1),
        "kernel": platform.release(),
        "engine": engine.query_engine(host).version,
    }


def load_average() -> float:
    return round(os.getloadavg()[0], 1)


def _os_name() -> str:
    try:
        release = platform.freedesktop_os_release()
    except OSError:  # a system without os-release(5)
        return platform.system()
    return f"{release['NAME']} {release.get('VERSION_ID', '')}".strip()


def docker_client(host: Host) -> DockerClient:
    return client.probe_client(host.client)


def software_versions() -> dict[str, str]:
    """Return the versions that affect every run: Python, swarmdrill's dependencies and Vagrant."""
    versions = {"python": platform.python_version(), **dependency_versions()}
    return {**versions, "vagrant": tools.check_program("vagrant").version}


def dependency_versions() -> dict[str, str]:
    """Return the versions of swarmdrill's declared dependencies; empty if swarmdrill is not installed."""
    try:
        requirements = importlib.metadata.requires("swarmdrill") or []
    except importlib.metadata.PackageNotFoundError:
        return {}
    names = [re.split(r"[^\w.-]", each, maxsplit=1)[0] for each in requirements if "extra ==" not in each]
    return {name: importlib.metadata.version(name) for name in names}


class SourceTree(TypedDict):
    """The code's Git `commit` ("" if unknown), and whether the tree is `clean` (None if unknown).

    docs/ and tools/runs/ are ignored, because results and nightly reports, even unfinished ones, are stored there.
    """

    commit: str
    clean: bool | None


def read_source_tree(package: Path) -> SourceTree:
    """Return the state of the Git repository that tracks `package`, ignoring one that it is merely installed in."""
    git = ["git", "-C", str(package)]
    if not tools.command_output([*git, "ls-files", "--error-unmatch", "__init__.py"]):
        return {"commit": "", "clean": None}
    pathspec = ("--", ":/", ":(top,exclude)docs", ":(top,exclude)tools/runs")
    # --branch always prints a line, which distinguishes a clean tree from a failed git.
    status = tools.command_output([*git, "status", "--porcelain", "--branch", *pathspec]).splitlines()
    return {
        "commit": tools.command_output([*git, "rev-parse", "HEAD"]).strip(),
        "clean": len(status) == 1 if status else None,
    }
