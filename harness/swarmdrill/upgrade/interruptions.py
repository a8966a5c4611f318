"""Upgrades of one machine that do not go through: what is left then, and whether the usual repair mends it."""

import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property, partial

from swarmdrill.backup.layout import SWARM_DIR
from swarmdrill.base import trace
from swarmdrill.base.errors import ConditionNotMet
from swarmdrill.base.messages import Message, first_line_of, said
from swarmdrill.drill.stage.cast import leader_of
from swarmdrill.faults import engines, power
from swarmdrill.members import conditions, membership
from swarmdrill.observe.engine_state import processes
from swarmdrill.swarm.cluster import READY_SECONDS
from swarmdrill.swarm.machine import Machine
from swarmdrill.upgrade.changing import APT, INSTALL_SECONDS, PACKAGES, Administrator
from swarmdrill.upgrade.comparing import Harm, changes, held
from swarmdrill.upgrade.fairness import Fairness
from swarmdrill.upgrade.outcome import Interruption

_UNKNOWN_KEY = '{"no-such-key": true}'
_UNCONFIGURED = "dpkg-query --show --showformat='${db:Status-Status} ${Package}\\n' | sed -n 's/^unpacked //p'"


@dataclass(frozen=True)
class _Case:
    """`happens` does it and says what is left; `repair` mends it as `advice` says, which perhaps `replaces` a node."""

    name: Message
    happens: Callable[[], Message]
    advice: Message
    repair: Callable[[], None]
    replaces: bool = False


@dataclass
class Interrupter:
    """Interrupts the upgrade of a follower, the `machine`, from the engine that all have to the `new` one."""

    administrator: Administrator
    fairness: Fairness
    machine: Machine
    new: str
    _labels: Mapping[str, str] = field(default_factory=dict)

    @cached_property
    def _why_not_in_place(self) -> Message:
        """Asked once: every case begins with the same engine."""
        return self.administrator.why_not_in_place([self.machine], self.new)

    def untried(self) -> Iterator[Message]:
        """What cannot happen to these machines, and why."""
        if why := self._why_not_in_place:
            yield said("packages that are half installed, with or without a power cut: {why}", why=why)
        elif not self.administrator.cluster.hypervisor.there:
            yield said("a power cut during the upgrade: containers have no power to cut (--provider=libvirt)")

    def tried(self) -> Iterator[Interruption]:
        """Each case from a swarm that has the old engine and is well; they end with one that is not repaired."""
        old = self.administrator.has[self.machine.name]
        for case in self._cases():
            if self.administrator.has[self.machine.name] != old:
                self._change(old)
            yield (found := self._one(case))
            if found.problem:
                return

    def _cases(self) -> Iterator[_Case]:
        mended = said("mend daemon.json, then systemctl restart docker")
        again = said("apt-get install --fix-broken, the packages again, then systemctl restart docker")
        yield _Case(said("daemon.json is refused"), self._refused, mended, self._configured)
        if not self._why_not_in_place:
            yield _Case(said("packages are half installed"), self._unpacked, again, self._installed)
            if self.administrator.cluster.hypervisor.there:
                yield _Case(said("the power is cut"), self._power_cut, again, self._installed)
        replaced = said("docker node demote, docker node rm; then a new machine joins, and gets the labels")
        yield _Case(said("the machine dies, with its disk"), self._dies, replaced, self._replaced, replaces=True)

    def _one(self, case: _Case) -> Interruption:
        course, began, left = self.administrator.course, time.time(), said("nobody knows")
        with trace.phase("interrupted on {machine}: {case}", machine=self.machine, case=case.name):
            try:
                before = held(course)
                left = said("{left}; {others}", left=case.happens(), others=self._of_others())
                case.repair()
                self.administrator.wait_back([self.machine])
                problems = list(changes(course, before, replaced=[self.machine.name] if case.replaces else []))
            except ConditionNotMet as problem:
                problems = [Harm(first_line_of(problem), waited=True)]
            words = self.fairness.words(problems, began)
        seconds = round(time.time() - began, 1)
        return Interruption(case.name, self.machine.name, left, case.advice, words, seconds)

    def _of_others(self) -> Message:
        leader = leader_of(self.administrator.cluster)
        return said("{machine} leads", machine=leader) if leader else said("nobody leads")

    def _change(self, engine: str) -> None:
        self.administrator.change_and_settle([self.machine], engine)

    def _refused(self) -> Message:
        if self._why_not_in_place:
            self._change(self.new)
        else:
            self.administrator.install(self.machine, self.new)
        self.administrator.configure([self.machine], _UNKNOWN_KEY)
        try:
            self.administrator.restart([self.machine])
        except ConditionNotMet as problem:
            return first_line_of(problem)
        return said("docker starts all the same")

    def _configured(self) -> None:
        self.administrator.configure([self.machine])
        self.administrator.restart([self.machine])

    def _unpacked(self) -> Message:
        """As dpkg leaves them where it is ended before it configures them."""
        line = f"dpkg --unpack --auto-deconfigure --force-depends {PACKAGES}/{self.new}/*.deb"
        self.machine.run(line, why=said("half of the installation"), check=False, timeout=INSTALL_SECONDS)
        self.administrator.has[self.machine.name] = self.new
        return self._half_installed()

    def _half_installed(self) -> Message:
        names = self.machine.shell.quietly(_UNCONFIGURED).split()
        runs = said("docker runs") if processes(self.machine) else said("docker is down")
        return said("dpkg has not configured {packages:,}; {docker}", packages=names, docker=runs)

    def _power_cut(self) -> Message:
        self._unpacked()
        power.cut_power(self.administrator.cluster, [self.machine])
        power.power_on(self.administrator.cluster, [self.machine])
        return said("{left}; {others}", left=self._half_installed(), others=power.NOT_TRIED)

    def _installed(self) -> None:
        # apt installs nothing beside packages that break each other. Where this does not help, the next one says why.
        self.machine.run(f"{APT} --fix-broken", why=said("replace the packages"), check=False, timeout=INSTALL_SECONDS)
        self.administrator.install(self.machine, self.new)
        self.administrator.restart([self.machine])

    def _dies(self) -> Message:
        self._change(self.new)
        (node,) = (
            each for each in held(self.administrator.course).beginning("node/") if each.name == self.machine.name
        )
        self._labels = node.fields["Spec"].get("Labels", {})
        engines.lose_for_good(self.administrator.cluster, [self.machine])
        return said("the swarm lists a manager that never comes back; {directory} is lost", directory=SWARM_DIR)

    def _replaced(self) -> None:
        cluster, machine = self.administrator.cluster, self.machine
        through = next(each for each in cluster.managers if each != machine)
        membership.demote(machine, through=through).or_raise()
        what = said("{machine} is removed, once it has no vote any more", machine=machine)
        remove = partial(membership.remove, machine.name, through=through, force=True)
        cluster.wait(what, partial(conditions.replies, remove, lambda reply: reply.done), seconds=READY_SECONDS)
        machine.wipe_engine()
        membership.join_with(machine, membership.tokens(through).manager, through).or_raise()
        # They are the lost node's.
        for name, value in self._labels.items():
            through.engine.docker("node", "update", f"--label-add={name}={value}", machine.name, why=what).or_raise()
