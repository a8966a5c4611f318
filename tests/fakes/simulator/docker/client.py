"""Parses a `docker` command line, dispatches it to its handler, and formats the output."""

import json
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from fakes.simulator.daemon import Daemon
from fakes.simulator.raft import Replica
from fakes.simulator.store import Store
from fakes.simulator.wal import Change, Object

if TYPE_CHECKING:
    from fakes.simulator.simulation import Simulation

# Real engines' messages, from docs/docker-behaviour.md and tools/runs.
LEADERLESS = (
    "rpc error: code = Unknown desc = The swarm does not have a leader. It's possible that too few managers are "
    "online. Make sure more than half of the managers are online."
)
NO_MANAGER = (
    "This node is not a swarm manager. Worker nodes can't be used to view or modify cluster state. Please run this "
    "command on a manager node or promote the current node to a manager."
)
LOCKED = (
    'Swarm is encrypted and needs to be unlocked before it can be used. Please use "docker swarm unlock" to unlock it.'
)
# The options that take a value, and the boolean ones.
_VALUED = re.compile(
    r"format|filter|name|replicas|mode|network|publish|secret|config|env|(?:env|secret|config|label)-(?:add|rm)|driver|"
    r"subnet|type|advertise-addr|listen-addr|data-path-port|token|cert-expiry|max-snapshots|snapshot-interval|"
    r"update-parallelism|compose-file|task-history-limit|constraint|restart-(?:condition|delay)|resolve-image|"
    r"oom-score-adj|label|log-driver|entrypoint|data-path-addr|availability|update-monitor|stop-grace-period"
)
_FLAGS = re.compile(
    r"all|quiet|no-trunc|detach|no-resolve-image|force|force-new-cluster|rotate|autolock|attachable|with-registry-auth"
)


class NotSimulated(Exception):
    """The simulation does not implement a command. Either extend it, or correct the caller."""


class Refused(Exception):
    """The daemon rejects a command with this message."""


@dataclass(frozen=True)
class Call:
    """A parsed command and the engine that received it. `words` are its positional arguments."""

    world: Simulation
    daemon: Daemon
    line: str
    stdin: str = ""
    words: tuple[str, ...] = ()
    options: Mapping[str, Sequence[str]] = field(default_factory=dict)

    def option(self, name: str, default: str = "") -> str:
        """Return an option's last value."""
        return self.options[name][-1] if name in self.options else default

    @property
    def now(self) -> float:
        return self.world.now

    @property
    def leader(self) -> Replica:
        """The swarm's leader. Raises Refused on a worker, on a locked manager, or if there is no leader."""
        part = self.daemon.part
        if part is not None and part.locked:
            raise Refused(LOCKED)
        if part is None or part.replica is None:
            raise Refused(NO_MANAGER)
        leader = self.world.raft.leader_of(part.replica)
        if leader is None:
            raise Refused(LEADERLESS)
        return leader

    @property
    def store(self) -> Store:
        """The leader's object store."""
        return self.leader.store

    def change(self, *changes: Change) -> None:
        """Write changes through the leader."""
        self.world.change(self.leader, changes)

    def shown(self, found: Iterable[Mapping[str, Any]]) -> str:
        """Format one line per object, following `--quiet` or `--format`."""
        if "quiet" in self.options:
            return "".join(f"{each['ID']}\n" for each in found)
        return "".join(f"{render_template(self.option('format', '{{json .}}'), each)}\n" for each in found)

    def inspected(self, found: Sequence[Mapping[str, Any]]) -> str:
        """Format objects as `inspect` does: as a JSON list, or with `--format`."""
        return self.shown(found) if "format" in self.options else json.dumps(found)

    def labelled(self, found: Iterable[Object], labels: Callable[[Object], Mapping[str, str]]) -> list[Object]:
        """Return the objects that match every `--filter label=`. Each command handles its other filters itself."""
        required_labels = [
            each.removeprefix("label=") for each in self.options.get("filter", ()) if each.startswith("label=")
        ]
        return [each for each in found if all(_has(labels(each), label) for label in required_labels)]


def _has(labels: Mapping[str, str], wanted: str) -> bool:
    key, equals, value = wanted.partition("=")
    return key in labels and (not equals or labels[key] == value)


Answer = Callable[[Call], str]
_ANSWERS: dict[str, Answer] = {}


def command(*names: str) -> Callable[[Answer], Answer]:
    """Register the decorated function as the handler of commands such as `node ls`."""

    def known(answer: Answer) -> Answer:
        _ANSWERS.update(dict.fromkeys(names, answer))
        return answer

    return known


def answer(world: Simulation, daemon: Daemon, words: Sequence[str], stdin: str = "") -> str:
    """Run a command and return its output. Raises Refused or NotSimulated."""
    line = " ".join(words)
    if other := next((each for each in world.instead if each.answers(line)), None):
        if other.refused:
            raise Refused(other.answer)
        return other.answer
    if (output := world.handlers.answer(daemon, f"docker {line}", stdin)) is not None:
        return output
    name = next((name for name in (" ".join(words[:2]), words[0]) if name in _ANSWERS), "")
    if not name:
        raise NotSimulated(f"docker {line}")
    positional, options = _parse(words[len(name.split()) :], line, inside=name == "exec")
    return _ANSWERS[name](Call(world, daemon, line, stdin, tuple(positional), options))


def _parse(words: Sequence[str], line: str, *, inside: bool) -> tuple[list[str], dict[str, list[str]]]:
    """Split arguments into positional ones and options. With `inside`, as for `exec`, all are positional."""
    if inside:
        return list(words), {}
    positional: list[str] = []
    options: dict[str, list[str]] = {}
    rest = list(words)
    while rest:
        word = rest.pop(0)
        if not word.startswith("--"):
            positional.append(word)
            continue
        name, equals, value = word.removeprefix("--").partition("=")
        valued = _VALUED.fullmatch(name)
        if not valued and not _FLAGS.fullmatch(name):
            raise NotSimulated(f"docker {line}: --{name}")
        options.setdefault(name, []).append(value if equals else rest.pop(0) if valued else "true")
    return positional, options


def render_template(template: str, found: Mapping[str, Any]) -> str:
    """Render a Go template. Only the few forms that the harness uses are supported."""

    def fill(match: re.Match[str]) -> str:
        words = match[1].split()
        if words[0] == ".Label":
            return str(found["Labels"].get(words[1].strip('"'), ""))
        value: Any = found
        for name in words[-1].split(".")[1:]:
            if name:
                value = (value or {}).get(name, "")
        if words[0] == "json":
            return json.dumps(value)
        if len(words) > 1:
            raise NotSimulated(f"--format {template}")
        return {True: "true", False: "false"}.get(value, value) if isinstance(value, bool) else str(value)

    return re.sub(r"{{(.+?)}}", fill, template)
