"""What the engines say within two seconds. A manager without a leader would think for up to 20 s before it says so."""

from collections.abc import Callable
from concurrent.futures import Executor, Future, ThreadPoolExecutor
from contextvars import copy_context
from dataclasses import dataclass, replace
from typing import Any, TypeVar

from swarmdrill.base.messages import UNSAID, Message, said
from swarmdrill.base.waiting import Condition
from swarmdrill.observe.engine_state import SwarmState
from swarmdrill.swarm.api.lists import Document, Filters, Listed
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.engine import NOTHING, Engine
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.replies import EngineError, Reply
from swarmdrill.swarm.views import View, view_of

T = TypeVar("T")
# For each question, before scaling. A limit for the whole look would never let a busy host say "solved".
PATIENCE = 2


class HurriedEngine(Engine):
    """Another engine's `listed`, `docker` and `wait`, each for `PATIENCE` seconds at most. It does nothing else."""

    def __init__(self, engine: Engine) -> None:
        self._engine = engine

    @property
    def name(self) -> str:
        return self._engine.name

    def listed(
        self, what: Listed, filters: Filters = NOTHING, *, why: Message = UNSAID, timeout: float = PATIENCE
    ) -> Reply:
        """As `Engine.listed`."""
        return self._engine.listed(what, filters, why=why, timeout=min(timeout, PATIENCE))

    def docker(self, *words: str, why: Message = UNSAID, timeout: float = PATIENCE, recorded: bool = True) -> Reply:
        """As `Engine.docker`."""
        return self._engine.docker(*words, why=why, timeout=min(timeout, PATIENCE), recorded=recorded)

    def wait(self, what: Message, condition: Condition[T], *, seconds: float) -> T:
        """As `Engine.wait`."""
        return self._engine.wait(what, condition, seconds=min(seconds, PATIENCE))


def hurried(cluster: Cluster) -> Cluster:
    """The same machines, with engines that nobody waits long for."""
    return cluster.of_machines([replace(each, engine=HurriedEngine(each.engine)) for each in cluster.machines])


def meanwhile(pool: Executor, question: Callable[[], T]) -> Future[T]:
    """Ask in another thread, within this thread's step of the trace."""
    context = copy_context()
    return pool.submit(lambda: context.run(question))


class _SingleResource(Listed):
    """A resource that is one object."""

    def of(self, answer: Any) -> list[Document]:
        return [answer[self.within] if self.within else answer]


_VERSION = _SingleResource("version", "/version", {})
_SWARM = _SingleResource("info", "/info", {}, within="Swarm")


@dataclass(frozen=True)
class EngineAnswers:
    """What one engine said.

    Args:
        version: empty where it did not answer. This question needs no leader, so it tells an engine that waits for one
            from an engine that is silent.
        swarm: its own part in the swarm; the state is empty where it did not answer.
        view: the members, if it is a manager with a leader.
    """

    version: str
    swarm: SwarmState
    view: View

    @property
    def denies_a_leader(self) -> bool:
        """Whether it said that there is none, which a time-out does not show."""
        return "does not have a leader" in self.view.error + self.swarm.error


def answers_of(machine: Machine) -> EngineAnswers:
    """Ask all three at the same time. Raises LabBroken where the machine cannot be reached."""
    engine = machine.engine
    with ThreadPoolExecutor(2) as pool:
        view = meanwhile(pool, lambda: view_of(engine))
        version = meanwhile(pool, lambda: _one(engine, _VERSION, said("read the Docker version")))
        swarm = _one(engine, _SWARM, said("read the node's swarm status"))
    state = SwarmState(machine.name, swarm.get("LocalNodeState", ""), swarm.get("Error", ""))
    return EngineAnswers(version.result().get("Version", "").partition("+")[0], state, view.result())


def _one(engine: Engine, what: Listed, why: Message) -> Document:
    try:
        return engine.listed(what, why=why).documents()[0]
    except EngineError:
        return {}
