"""Runs Python in a fork of a process that has already imported pytest and the plugin, which is most of a short session.

Each run has its own process, arguments, directory and environment, and exits as usual. Tests of what is imported, and
when, must start a new interpreter instead.
"""

import atexit
import gc
import importlib
import json
import os
import runpy
import signal
import subprocess
import sys
from collections.abc import Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Any

TIMEOUT_SECONDS = 120
# Prefixes of the variables that Python reads only when it starts. Each set of values gets its own server.
_STARTUP_VARIABLES = ("PYTHON", "LANG", "LC_", "TZ")
_PLUGIN_PACKAGES = ("allure_pytest", "swarmdrill", "xdist")
_PRELOADED = (
    *("pytest", "_pytest.junitxml", "pdb", "unittest", "jinja2", "allure_pytest.plugin", "xdist.plugin"),
    *("swarmdrill._internal.pytestplugin.scenario_run", "swarmdrill._internal.pytestplugin.reporting"),
    *("swarmdrill._internal.cli.main", "swarmdrill._internal.cli.scenarios.scenarios"),
)


def run_python(arguments: Sequence[str], cwd: Path, env: Mapping[str, str]) -> subprocess.CompletedProcess[str]:
    """Run `python -m MODULE ...` or `python -c SOURCE ...`, one at a time. `stdout` includes the standard error."""
    server = _start_server(frozenset(each for each in env.items() if each[0].startswith(_STARTUP_VARIABLES)))
    print(json.dumps({"arguments": arguments, "cwd": str(cwd), "env": env}), file=server.stdin, flush=True)
    reply = server.stdout.readline()
    assert reply, f"the fork server has ended: {server.stderr.read()}"
    status, output = json.loads(reply)
    if status is None:
        raise subprocess.TimeoutExpired(arguments, TIMEOUT_SECONDS)
    return subprocess.CompletedProcess(arguments, status, output)


@cache
def _start_server(variables: frozenset[tuple[str, str]]) -> subprocess.Popen[str]:
    # The forks keep the server's stream objects, so these must be made for pipes too.
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    server = subprocess.Popen([sys.executable, "-P", __file__], env=dict(variables), text=True, **pipes)
    atexit.register(server.communicate)
    return server


def _serve() -> None:
    """Fork for each line of the standard input, and reply with a line that has the exit status and the output."""
    for module in _PRELOADED:
        importlib.import_module(module)
    gc.freeze()
    for line in sys.stdin:
        reader, writer = os.pipe()
        if child := os.fork():
            os.close(writer)
            print(json.dumps(_wait_for(child, reader)), flush=True)
        else:
            _redirect_streams(reader, writer)
            _run_request(**json.loads(line))
            return


def _wait_for(child: int, reader: int) -> tuple[int | None, str]:
    """Return the child's exit status and output. After the timeout, kill it and return None as the status."""
    previous = signal.signal(signal.SIGALRM, _raise_timeout)
    signal.alarm(TIMEOUT_SECONDS)
    try:
        with open(reader, encoding="utf-8") as pipe:
            output = pipe.read()
        return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), output
    except TimeoutError:
        os.kill(child, signal.SIGKILL)
        os.waitpid(child, 0)
        return None, ""
    finally:
        signal.alarm(0)
        signal.signal(signal.SIGALRM, previous)


def _raise_timeout(*_: Any) -> None:
    raise TimeoutError


def _redirect_streams(reader: int, writer: int) -> None:
    """Give the child no input, and send both of its outputs to `writer`."""
    nothing = os.open(os.devnull, os.O_RDONLY)
    for stream, source in enumerate((nothing, writer, writer)):
        os.dup2(source, stream)
    for descriptor in (nothing, reader, writer):
        os.close(descriptor)


def _run_request(arguments: list[str], cwd: str, env: dict[str, str]) -> None:
    """Set up this process as Python would for the arguments, and run the module or source."""
    os.chdir(cwd)
    os.environ.clear()
    os.environ.update(env)
    option, program, *rest = arguments
    sys.argv[:] = [option, *rest]
    sys.path.insert(0, cwd)
    importlib.invalidate_caches()
    # xdist gives its workers the search path that it saw when it was imported.
    sys.modules["xdist.plugin"]._sys_path[:] = sys.path
    if option == "-c":
        exec(program, {"__name__": "__main__"})
        return
    # Otherwise pytest warns that these were imported before it could rewrite their assertions.
    for name, module in sys.modules.items():
        if name in _PLUGIN_PACKAGES or name.startswith("swarmdrill._internal.pytestplugin."):
            module.__doc__ = "PYTEST_DONT_REWRITE"
    runpy.run_module(program, run_name="__main__", alter_sys=True)


if __name__ == "__main__":
    _serve()
