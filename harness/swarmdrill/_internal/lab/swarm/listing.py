"""List Docker objects with one call of the docker client, as rows of named columns.

python-on-whales is too slow for polling twice a second: it starts a process to inspect each listed object, and another
when an attribute is read 10 ms later (0.81.0, client_config.py). Columns have the client's names ("Format the output"
in Docker's reference).
"""

import json
from collections.abc import Mapping, Sequence
from typing import Any

from swarmdrill._internal.base.messages import NO_MESSAGE, Message
from swarmdrill._internal.lab.swarm.api.lists import Row
from swarmdrill._internal.lab.swarm.engine import CALL_SECONDS, Engine
from swarmdrill._internal.lab.swarm.replies import EngineRefused


def list_rows(engine: Engine, *argv: str, why: Message = NO_MESSAGE, timeout: float = CALL_SECONDS) -> tuple[Row, ...]:
    """Run a list command such as `docker node ls` and return its rows. Raises as `Reply.or_raise` does."""
    return engine.docker(*argv, "--format", "{{json .}}", why=why, timeout=timeout).rows()


def inspect_objects(engine: Engine, kind: str, *list_options: str, why: Message = NO_MESSAGE) -> tuple[Any, ...]:
    """Return `docker KIND inspect` of every object in `docker KIND ls`. Raises as `Reply.or_raise` does."""
    ids = engine.docker(kind, "ls", "--quiet", *list_options, why=why).or_raise().split()
    return tuple(json.loads(engine.docker(kind, "inspect", *ids, why=why).or_raise())) if ids else ()


def filter_running_tasks(tasks: Sequence[Row]) -> tuple[Row, ...]:
    """Return the rows of `docker service ps` or `docker stack ps` whose current and desired state is running."""
    # The current state may be followed by a time, as in "Running 5 minutes ago".
    return tuple(task for task in tasks if task["DesiredState"] == task["CurrentState"].partition(" ")[0] == "Running")


def running_tasks(engine: Engine, kind: str, name: str, *, why: Message) -> tuple[Row, ...]:
    """Return the running tasks of a "service" or "stack" according to a manager. `Node` names each one's host."""
    return filter_running_tasks(list_rows(engine, kind, "ps", "--no-trunc", name, why=why))


def swarm_info(engine: Engine, *, why: Message = NO_MESSAGE) -> Mapping[str, Any]:
    """Return the Swarm section of `docker info`. Raises as `Reply.or_raise` does."""
    output = engine.docker("info", "--format", "{{json .Swarm}}", why=why).or_raise()
    info: Mapping[str, Any] = json.loads(output)
    return info


def cluster_info(engine: Engine, *, why: Message = NO_MESSAGE) -> Mapping[str, Any]:
    """Return the cluster object from `docker info`. Raises EngineRefused if the engine cannot get it.

    `docker info` itself then still succeeds, with an error field and an empty cluster (seen on 26.1.5).
    """
    info = swarm_info(engine, why=why)
    if error := info.get("Error"):
        raise EngineRefused(engine.name, "info", error)
    return info.get("Cluster") or {}
