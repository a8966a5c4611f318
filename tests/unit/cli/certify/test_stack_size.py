"""The work of `init` and `certify --check` is linear in the services. It is counted in executed lines, not timed."""

import json
import sys
from pathlib import Path

from fakes import ROOT
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.commands.init import draft

SOURCE = str(ROOT / "harness")


def stack_with(service_count):
    """Return a stack in which every service has its own port, variable, mounts, secret and node label."""
    numbers = range(100, 100 + service_count)  # three digits, so that all names have the same length
    services = {
        f"api{number}": {
            "image": f"example/api:${{TAG{number}:?}}",
            "ports": [f"10{number}:80"],
            "secrets": [f"token{number}"],
            "volumes": [f"data{number}:/data", "/data/cache", f"/srv/site{number}:/site"],
            "deploy": {"placement": {"constraints": [f"node.labels.app{number} == on"]}},
        }
        for number in numbers
    }
    return {
        "services": services,
        "secrets": {f"token{number}": {"external": True} for number in numbers},
        "volumes": {f"data{number}": {} for number in numbers},
    }


def count_executed_lines(argv):
    """Run a command that must succeed, and return the number of swarmdrill's lines that it executed."""
    lines = 0

    def count_event(_frame, _event, _argument):
        nonlocal lines
        lines += 1
        return count_event

    def trace_only_swarmdrill(frame, _event, _argument):
        return count_event if frame.f_code.co_filename.startswith(SOURCE) else None

    previous = sys.gettrace()
    sys.settrace(trace_only_swarmdrill)
    try:
        assert main(argv) == 0
    finally:
        sys.settrace(previous)
    return lines


def test_every_further_service_adds_the_same_work(tmp_path, monkeypatch):
    # Whether a list fits on one line of drill.yaml would change the work too.
    monkeypatch.setattr(draft, "_MAX_WIDTH", 0)

    def lines_per_command(service_count):
        """Return the lines that `init` and the check each execute for a stack with `service_count` services."""
        project = tmp_path / str(service_count)
        project.mkdir()
        monkeypatch.chdir(project)
        Path("pytest.toml").write_text("[pytest]\n")
        Path("stack.yml").write_text(json.dumps(stack_with(service_count)))
        init_lines = count_executed_lines(["init"])
        check_lines = count_executed_lines(["certify", "--check", "--stand-in", "--publish-as-host"])
        return init_lines, check_lines

    lines_per_command(1)  # imports modules and fills caches
    for small, medium, large in zip(lines_per_command(3), lines_per_command(9), lines_per_command(15), strict=True):
        # Linear work grows equally from 3 to 9 services and from 9 to 15. The pairs of services number 3, 36 and 105,
        # so one line per pair would make the second increase larger by 69 - 33 = 36. Allow half of that.
        assert (large - medium) - (medium - small) < 18, (small, medium, large)
