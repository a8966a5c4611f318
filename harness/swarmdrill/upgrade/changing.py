"""Machines get another version of Docker as an administrator gives it to them, and keep all else that they have."""

import re
import time
from collections.abc import Sequence
from dataclasses import dataclass, field
from functools import partial

from swarmdrill.base import programs, trace
from swarmdrill.base.errors import ConditionNotMet, LabBroken, UsageProblem
from swarmdrill.base.messages import UNSAID, Message, first_line_of, said
from swarmdrill.drill.backups import kept
from swarmdrill.drill.course import Course
from swarmdrill.drill.stage import furnishing
from swarmdrill.faults.engines import DAEMON_FILE
from swarmdrill.host.tools import as_numbers
from swarmdrill.machines import registry
from swarmdrill.machines.build import packages, releases
from swarmdrill.machines.capabilities import ENGINE_CHANGE
from swarmdrill.members import autolock, upgrade
from swarmdrill.observe.engine_state import processes
from swarmdrill.observe.leadership import LeaderWatch
from swarmdrill.swarm.boot import require_version
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine, Taken
from swarmdrill.upgrade.comparing import settle

# What a machine that is exchanged keeps, besides /var/lib/docker. Anything installed elsewhere is lost.
KEPT = ("/srv", "/opt", "/home", "/var/backups")
PACKAGES = "/var/cache/swarmdrill"
INSTALL_SECONDS = 300
APT = (
    "DEBIAN_FRONTEND=noninteractive apt-get install --quiet --yes --reinstall --allow-downgrades "
    "--option=Dpkg::Options::=--force-confold"
)
# With it packages start no service (invoke-rc.d(8)).
_POLICY = "/usr/sbin/policy-rc.d"
_SHORT = re.compile("No space left|enough free space|Cannot allocate memory|signal \\(Killed\\)|Could not get lock")
# After an unlock an engine can be ready and yet have no gossip, and reject every task on an overlay network until it is
# restarted (moby#34864, docs/findings.md). One that has it opens the port within two seconds.
_GOSSIPS = "ss -Hltn sport = :7946"
GOSSIP_SECONDS, MOST_RESTARTS = 15, 4


@dataclass(frozen=True)
class Changed:
    """What became of machines that got a version.

    Args:
        exchanged: why they were exchanged for others with the same state; empty where their packages were replaced.
        seconds: until every manager was ready again.
        leaderless: seconds from their stop until the others had their new leader; None where they held no election.
        problem: why they are not back; empty where they are.
    """

    exchanged: Message
    seconds: float
    leaderless: float | None
    problem: Message


@dataclass
class Administrator:
    """Changes the engines of a drill's machines. `key` unlocks its swarm, where that is locked.

    `has` is the engine of each machine by its name, empty after an installation that failed. `remarks` is what had to
    be done beyond the usual.
    """

    course: Course
    has: dict[str, str]
    daemon_json: str = ""
    key: str = field(default="", repr=False)
    remarks: list[Message] = field(default_factory=list)

    @property
    def cluster(self) -> Cluster:
        return self.course.cast.cluster

    def change(self, machines: Sequence[Machine], name: str) -> Changed:
        """Give them that engine at the same time, and wait until every manager is ready again. Raises LabBroken."""
        exchanged = self.why_not_in_place(machines, name)
        others = [each for each in self.cluster.managers if each not in machines]
        # Machines keep the logs of their engines, so where all managers are changed they tell of it themselves.
        watch, began, problem = LeaderWatch.now(others or self.cluster.managers), time.monotonic(), UNSAID
        try:
            if exchanged:
                self._exchange(machines, name)
            else:
                self.cluster.on_each(partial(self.install, name=name), machines)
                # They ran on meanwhile, unless their packages restart the engine themselves.
                if not any(Taken.ENGINE in each.taken for each in machines) and watch.leaderless() is None:
                    watch = LeaderWatch.now(others or self.cluster.managers)
                self.restart(machines)
            self.wait_back(machines)
        except ConditionNotMet as why:
            problem = first_line_of(why)
        return Changed(exchanged, time.monotonic() - began, watch.leaderless(), problem)

    def change_and_settle(self, machines: Sequence[Machine], name: str) -> None:
        """The same where it is only the way to something else, and until all tasks run. Raises ConditionNotMet."""
        if problem := self.change(machines, name).problem:
            raise ConditionNotMet(problem)
        settle(self.course)

    def wait_back(self, machines: Sequence[Machine]) -> None:
        """Wait until every manager lists them with their versions, and all as ready. Raises ConditionNotMet."""
        for machine in machines:
            version = releases.release(self.has[machine.name]).version
            require_version(machine.engine, version)
            upgrade.wait_listed(self.cluster, machine, version)
        self.cluster.wait_ready()

    def why_not_in_place(self, machines: Sequence[Machine], name: str) -> Message:
        """Bring the engine's packages to the machines, and say why they do not install there; empty where they do."""
        files = packages.of(releases.release(name))
        if not files:
            return said("there are no packages of it")

        def objection(machine: Machine) -> Message:
            if not machine.shell.quietly(f"mkdir -p {PACKAGES}/{name}; ls {PACKAGES}/{name}"):
                there = f"{machine.name}:{PACKAGES}/{name}"
                programs.call("scp", "-F", str(machine.remote.ssh_config), *map(str, files), there, timeout=600)
            if self.has[machine.name] and releases.release(self.has[machine.name]).programs:
                return said("static binaries are in the way")
            why = said("see whether the packages install")
            tried = machine.run(f"{APT} --simulate {PACKAGES}/{name}/*.deb", why=why, check=False)
            unmet = [" ".join(line.split()) for line in tried.stdout.splitlines() if "Depends:" in line]
            words = unmet[0] if unmet else tried.stderr.strip()
            return said("{machine} says {words}", machine=machine, words=words) if tried.exit_status else UNSAID

        return next(filter(None, self.cluster.on_each(objection, machines).values()), UNSAID)

    def install(self, machine: Machine, name: str) -> None:
        """Replace the packages on a machine that runs. Raises ConditionNotMet with apt's words.

        Raises LabBroken where the machine is short of room or memory, or another program has apt's lock.
        """
        line = f"{APT} {PACKAGES}/{name}/*.deb"
        if as_numbers(name) < as_numbers(self.has[machine.name]):
            # An older containerd loses the containers that run, and those go on running (docs/findings.md).
            machine.stop_docker()
            line = f"printf '#!/bin/sh\\nexit 101\\n' > {_POLICY}; chmod +x {_POLICY}; trap 'rm {_POLICY}' EXIT; {line}"
        self.has[machine.name] = ""
        done = machine.run(line, why=said("replace the packages"), check=False, timeout=INSTALL_SECONDS)
        if done.exit_status:
            words = ["", *(done.stderr or done.stdout).strip().splitlines()][-1]
            kind = LabBroken if _SHORT.search(done.stdout + done.stderr) else ConditionNotMet
            raise kind(said("{machine} says {words}", machine=machine, words=words))
        self.has[machine.name] = name
        machine.run("open-own-socket && systemctl daemon-reload")

    def restart(self, machines: Sequence[Machine]) -> None:
        """Restart containerd and docker, and unlock. Raises ConditionNotMet where one does not start."""
        with trace.phase("restart docker on {machines:,}", machines=machines):
            self.cluster.stop_docker(machines)
            self.cluster.on_each(lambda machine: machine.run("systemctl restart containerd"), machines)
            self.start(machines)

    def start(self, machines: Sequence[Machine]) -> None:
        """Start docker, and unlock. Raises ConditionNotMet with the last words of an engine that does not start."""
        self.cluster.on_each(self._start, machines)

    def _start(self, machine: Machine) -> None:
        for restarts in range(MOST_RESTARTS + 1):
            machine.start_docker()
            if not processes(machine):
                words = ["", *machine.engine_log(0).strip().splitlines()][-1]
                raise ConditionNotMet(said("docker does not start on {machine}: {words}", machine=machine, words=words))
            if not self.key or machine not in self.cluster.managers:
                return
            reply = autolock.unlock(machine, self.key)
            if not reply.done:
                raise ConditionNotMet(said("{machine} stays locked: {words}", machine=machine, words=reply.text))
            if self._gossips(machine) or restarts == MOST_RESTARTS:
                return
            text = said("{machine} had no gossip after its unlock, and was restarted (moby#34864)", machine=machine)
            self.remarks.append(text)
            machine.stop_docker()

    def _gossips(self, machine: Machine) -> bool:
        def objection(each: Machine) -> Message:
            return UNSAID if each.shell.quietly(_GOSSIPS) else said("nobody listens at port 7946")

        try:
            what = said("{machine} has opened the port of the gossip", machine=machine)
            self.cluster.wait_for_each(what, objection, seconds=GOSSIP_SECONDS, machines=[machine])
        except ConditionNotMet:
            return False
        return True

    def configure(self, machines: Sequence[Machine], text: str | None = None) -> None:
        """Write the user's daemon.json, or another `text`; engines read it when they start."""
        wanted = self.daemon_json if text is None else text
        line = f"mkdir -p /etc/docker; cat > {DAEMON_FILE}" if wanted else f"rm -f {DAEMON_FILE}"
        self.cluster.on_each(lambda each: each.run(line, why=said("settings for the engine"), stdin=wanted), machines)

    def provide(self, name: str) -> None:
        """Build what machines with that engine are made from. Raises UsageProblem where none can be exchanged."""
        if not registry.of_lab(self.cluster.lab).can(ENGINE_CHANGE)[0]:
            why = self.why_not_in_place(self.cluster.machines, name)
            raise UsageProblem(said("Docker {name} does not install on these machines: {why}", name=name, why=why))
        upgrade.provide(self.cluster, name)

    def _exchange(self, machines: Sequence[Machine], name: str) -> None:
        """Other machines with the same state, files and configuration."""
        course = self.course
        try:
            self.provide(name)
        except UsageProblem as problem:  # only the way up was asked for before, and this is no fault of the swarm's
            raise LabBroken(problem.message) from None
        copies = kept.carry_off(machines, KEPT, self.cluster.lab.directory / "beside", {})
        self.has |= {each.name: name for each in machines}
        try:
            upgrade.change_engine(self.cluster, machines, name)
        finally:
            self.cluster.on_each(lambda each: kept.lay(each, copies[each.name], KEPT), machines)
            # Its images are below /var/lib/docker, and its engine may not run.
            furnishing.furnish(course.order.drill, course.cast, machines, images=False)
        if self.daemon_json:
            self.configure(machines)
            self.cluster.stop_docker(machines)
        self.start(machines)
