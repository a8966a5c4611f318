"""Drill on other hosts: pytest-xdist's workers are there, behind one connection of ssh to each. Results come back."""

from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path, PurePosixPath
from threading import get_ident
from types import ModuleType
from typing import Any

import pytest

from swarmdrill.base.languages import localized
from swarmdrill.base.messages import Message, said
from swarmdrill.base.plugins import COLLECTED, ELSEWHERE, HOST, REPORTING
from swarmdrill.base.settings import Settings
from swarmdrill.cli.drills import host_side, on_host
from swarmdrill.cli.drills.order import DrillOrder
from swarmdrill.cli.drills.ready_hosts import ReadyHost
from swarmdrill.fleet.remote import preparing
from swarmdrill.fleet.remote.lease import BEAT_SECONDS, WorkerLease
from swarmdrill.swarm.together import at_once

NO_HOST = "every host is gone"


class Workers:
    """The plugin of the controller: gives workers their order, takes their results, and deals with a host that goes."""

    def __init__(
        self, hosts: Sequence[ReadyHost], order: DrillOrder, settings: Settings, gone: Mapping[str, str]
    ) -> None:
        # Why each host was given up; `gone` are those that went before the workers were started.
        self.given_up = dict(gone)
        # What counts of a scenario, by worker and node id, if that worker never ends it (`host_side.Returning`).
        self._failing: dict[tuple[object, str], Mapping[str, Any]] = {}
        self._order = order
        self._reports, self._beat = settings.reports_dir, BEAT_SECONDS * settings.timeout_scale
        self._leases: dict[object, WorkerLease] = {}
        self._lost: set[str] = set()
        # Hosts that answer, and can drill no more: nothing new begins there.
        self._unfit: set[str] = set()
        self._spare: set[object] = set()
        # Workers that ended since their host can drill no more, and why.
        self._resigned: dict[object, str] = {}
        self._died = False
        # Whether the next worker that is started takes the place of one whose host is gone.
        self._replaces_lost = False
        # Scenarios that came to their outcome, by worker; their tear-down may be missing.
        self._ended: set[tuple[object, str]] = set()
        # Those of them to which a failing verdict adds nothing: they have failed, or their tear-down has ended.
        self._settled: set[tuple[object, str]] = set()
        self._config: pytest.Config | None = None
        # By this pytest names a plugin that is an object.
        self.__name__ = ELSEWHERE
        self.places = {each.host.name: each.place for each in hosts}
        self._hosts = [each.host for each in hosts]

    def prepare(self, versions: Collection[str]) -> None:
        """Have every host build what machines with these engines are made from; a scenario tries again and says why."""
        if versions:
            engines = f"--engines={','.join(sorted(versions))}"
            at_once(lambda host: preparing.ready(host, self._order.settings, engines), self._hosts)

    def pytest_configure(self, config: pytest.Config) -> None:
        """Remember the session."""
        self._config = config

    def pytest_sessionstart(self, session: pytest.Session) -> None:
        """Have replacements of lost workers started where there is a host."""
        if dsession := session.config.pluginmanager.get_plugin("dsession"):
            dsession._clone_node = partial(self._replace, dsession._clone_node)

    @pytest.hookimpl(optionalhook=True)
    def pytest_xdist_getremotemodule(self) -> ModuleType:
        """What workers run."""
        return on_host

    @pytest.hookimpl(optionalhook=True, trylast=True)
    def pytest_configure_node(self, node: Any) -> None:
        """Say what is to be drilled, and by which channel results come back."""
        results = node.gateway.newchannel()
        collected = node.workerinput.get(COLLECTED, "")
        host = node.gateway.spec.via
        # The end of its ssh makes a host that hangs one that is gone.
        self._leases[node] = WorkerLease(node.gateway._group[host]._io.kill, self._beat)
        results.setcallback(partial(self._receive, node, results, collected), endmarker=False)
        node.workerinput |= {HOST: host, host_side.ORDER: self._order.as_sent(), host_side.RESULTS: results}
        if self._replaces_lost:
            self._spare.add(node)
        node.nodemanager.teardown_nodes = partial(_end, node.nodemanager.group)

    def _receive(self, node: object, channel: Any, collected: str, piece: Any) -> None:
        """Take what a worker sends: whether it is still there, why it ends, what fails, or a piece of a file."""
        self._leases[node].renew()
        if piece is False:
            self._leases[node].end()
        elif piece is True:
            _return_beat(channel)
        elif isinstance(piece, str):
            self._resigned[node] = piece
        elif isinstance(piece, dict):
            self._failing |= {(node, nodeid): notes for nodeid, notes in piece.items()}
        else:
            self._keep(collected, *piece)

    def _keep(self, collected: str, name: str, begin: int, content: bytes) -> None:
        """Write a piece of a file where it would be if the worker were here."""
        path = PurePosixPath(name)
        if path.is_absolute() or ".." in path.parts:
            return
        # A session that selects nothing is no drill, and has no place for what was collected.
        if name == host_side.COLLECTED_FILE and not collected:
            return
        target = Path(collected) if name == host_side.COLLECTED_FILE else self._reports / path
        target.parent.mkdir(parents=True, exist_ok=True)
        # Every worker sends the collection, perhaps while that of another one is being read.
        written = target if begin else target.with_name(f".{target.name}.{get_ident()}")
        with written.open("r+b" if begin else "wb") as file:
            file.seek(begin)
            file.write(content)
        written.replace(target)

    def pytest_runtest_logreport(self, report: Any) -> None:
        """Remember which scenarios have an outcome: that of a host that goes afterwards stays."""
        assert self._config is not None
        run = getattr(report, "node", None), report.nodeid
        if report.when == "call" or (report.when == "setup" and not report.passed):
            self._ended.add(run)
        category, *_ = self._config.hook.pytest_report_teststatus(report=report, config=self._config)
        if report.when == "teardown" or category == "failed":
            self._settled.add(run)

    @pytest.hookimpl(optionalhook=True)
    def pytest_handlecrashitem(self, crashitem: str, report: Any) -> None:
        """A verdict that fails a scenario does so also where its worker dies before the end."""
        run = report.node, crashitem
        if run not in self._settled:
            vars(report).update(self._failing.get(run, {}))

    def pytest_terminal_summary(self) -> None:
        """A run can be green without some of its hosts: say so where everybody reads."""
        for name, why in self.given_up.items():
            self._say(said("host {host} was dropped: {why}", host=name, why=why))

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        """What no worker was left for did not run, so it is no good run, although nothing failed."""
        dealt: Any = getattr(session.config.pluginmanager.get_plugin("dsession"), "sched", None)
        left = len(dealt.pending) + sum(map(len, dealt.node2pending.values())) if dealt and dealt.collection else 0
        if self._died and (left or session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED):
            if session.exitstatus in (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED):
                session.exitstatus = pytest.ExitCode.INTERNAL_ERROR
            self._say(said("worker processes died, so {number} scenarios did not run", number=left))

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node: Any, error: object) -> None:
        """Where the whole host is gone, have the worker that xdist starts in the place of this one on another host."""
        self._leases[node].end()
        self._replaces_lost = False
        if not error:
            # The last one has no more to do, and what an unfit host gave back is left.
            dealing = self._dealing()
            if self._unfit and dealing._active_nodes == {node} and not dealing.sched.tests_finished:
                pytest.exit(NO_HOST)
            return
        self._died = True
        spec, group = node.gateway.spec, node.gateway._group
        if node in self._resigned:
            self._dismiss(spec.via, self._resigned[node])
        elif spec.via not in self._lost:
            if _lives(group[spec.via]):
                return
            self._lose(spec.via, group)
        node.lost = self._replaces_lost = True

    def _dismiss(self, name: str, why: str) -> None:
        """Say once that a host can drill no more. What its other workers do well still counts."""
        if name not in self._unfit:
            self._unfit.add(name)
            self.given_up[name] = why
            self._say(
                said(
                    "host {host} cannot continue: {why}; its unfinished scenarios will be restarted", host=name, why=why
                )
            )

    def _lose(self, name: str, group: Any) -> None:
        """Say that a host is gone, and forget its gateways: nobody is there to end them, and execnet would wait."""
        self._lost.add(name)
        self.given_up.setdefault(name, said("it stopped answering"))
        self._say(said("host {host} was lost; its unfinished scenarios will be restarted on other hosts", host=name))
        for gone in [each for each in group if name in (each.id, each.spec.via)]:
            group._unregister(gone)
            group._gateways_to_join.remove(gone)

    def _another(self) -> str | None:
        """Each in turn of the hosts that are not known to be lost or unfit, None where there is none.

        Ends the session where no other worker is left either; what was found is kept.
        """
        if left := [name for name in self.places if name not in self._lost | self._unfit]:
            return left[len(self._spare) % len(left)]
        if all(each.gateway.spec.via in self._lost or self.is_lost(each) for each in self._dealing()._active_nodes):
            pytest.exit(NO_HOST)
        return None

    def _dealing(self) -> Any:
        """xdist's plugin, which has the workers that have not ended, and the scheduler."""
        assert self._config is not None
        return self._config.pluginmanager.get_plugin("dsession")

    def _replace(self, clone: Callable[[Any], Any], node: Any) -> Any:
        """Start a worker in the place of one that ended: on another host, where its own is gone or unfit.

        Where no host is left for it the others go on without one.
        """
        spec, group = node.gateway.spec, node.gateway._group
        while True:
            if self.is_lost(node):
                if (host := self._another()) is None:
                    return node
                spec.via = host
            try:
                return clone(node)
            except (OSError, EOFError, AssertionError):
                if spec.via in self._lost or _lives(group[spec.via]):
                    raise
                self._lose(spec.via, group)
                node.lost = True

    def _say(self, what: Message) -> None:
        assert self._config is not None
        self._config.get_terminal_writer().line(f"\n{localized(what)}")

    def is_lost(self, node: object) -> bool:
        """Whether the worker went with its host."""
        return getattr(node, "lost", False)

    def is_spare(self, node: object) -> bool:
        """Whether its host has as many workers as it carries without it."""
        return node in self._spare

    def spares(self) -> Collection[Any]:
        """The spare workers that were started, also those that are not ready yet."""
        return self._spare.intersection(self._dealing()._active_nodes)

    def begins_again(self, node: object, nodeid: str) -> bool:
        """Whether the scenario has no outcome yet. If so, its reports so far are discarded."""
        if (node, nodeid) in self._failing and (node, nodeid) not in self._settled:
            self._dealing().handle_crashitem(nodeid, node)
            return False
        if (node, nodeid) in self._ended:
            return False
        self._say(said("restarting {scenario}", scenario=nodeid.rpartition("::")[2]))
        assert self._config is not None
        reporting: Any = self._config.pluginmanager.get_plugin(REPORTING)
        reporting.forget(node, nodeid)
        return True


def _return_beat(channel: Any) -> None:
    """A worker that was told to end reads no more, while it may still take its lab down: its proxy would fail."""
    if channel.gateway in channel.gateway._group:
        with suppress(OSError):  # it has ended since
            channel.send(True)


def _lives(proxy: Any) -> bool:
    """Whether a host's connection stands; its workers hear of its end a moment before that is over."""
    proxy.join(timeout=1)
    return bool(proxy.hasreceiver())


def _end(group: Any) -> None:
    """End all workers, also where a host goes meanwhile: it answers nobody, and execnet raises that."""
    while group:
        try:
            group.terminate(timeout=10)
        except (OSError, EOFError):
            group._gateways_to_join.clear()
