"""Put what an operator would look at into the reports and replays. These functions check nothing."""

from pathlib import Path

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import quoted
from swarmdrill._internal.lab.swarm.engine import Engine
from swarmdrill._internal.lab.workload.stack import Stack


def show_stacks(engine: Engine, *, tasks_of: Stack | None = None) -> None:
    """Record the output of `docker stack ls`. With `tasks_of`, also list the services and that stack's tasks."""
    engine.docker("stack", "ls")
    if tasks_of:
        engine.docker("service", "ls")
        engine.docker("stack", "ps", tasks_of.name)


def show_configs(engine: Engine) -> None:
    """Record the output of `docker config ls`."""
    engine.docker("config", "ls")


def show_file(file: Path) -> None:
    """Record the contents of a text file on this host."""
    trace.observe(quoted(file.name), file.read_text(encoding="utf-8"))
