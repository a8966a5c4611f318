"""Interrupt one node's upgrade and test the usual repair."""

import json
import time
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property, partial

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import Message, message, summarize_error
from swarmdrill._internal.commands.upgrade.attribution import OverloadGuard
from swarmdrill._internal.commands.upgrade.comparison import find_changes, read_objects
from swarmdrill._internal.commands.upgrade.engines import (
    APT_INSTALL,
    INSTALL_SECONDS,
    PACKAGE_DIRECTORY,
    DockerInstaller,
)
from swarmdrill._internal.commands.upgrade.outcome import Interruption
from swarmdrill._internal.execution.health import require_healthy_lab
from swarmdrill._internal.execution.roles import current_leader
from swarmdrill._internal.judge.attribution import timeout_finding
from swarmdrill._internal.lab.faults import engines, power
from swarmdrill._internal.lab.swarm.cluster import READY_SECONDS
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.members import conditions, membership
from swarmdrill._internal.observe.engine_state import dockerd_pids

_INVALID_DAEMON_SETTING = {"no-such-key": True}
_LIST_UNCONFIGURED_PACKAGES = (
    "dpkg-query --show --showformat='${db:Status-Status} ${Package}\\n' | sed -n 's/^unpacked //p'"
)


@dataclass(frozen=True)
class _InterruptionCase:
    """One way to interrupt an upgrade. `inject` causes the fault and describes the resulting state."""

    name: Message
    inject: Callable[[], Message]
    advice: Message  # the repair in words, for the report
    repair: Callable[[], None]
    replaces_node: bool = False


@dataclass
class Interrupter:
    """Interrupts the upgrade of `machine`, a follower, and tests each repair."""

    installer: DockerInstaller
    overload_guard: OverloadGuard  # raises LabBroken for failures that an overloaded host explains
    machine: Machine
    target_engine: str
    _labels: Mapping[str, str] = field(default_factory=dict)  # of the lost node, saved for its replacement

    @cached_property
    def _why_apt_cannot_upgrade(self) -> Message:
        """Copy the target packages to the node, once. Return why apt cannot install them in place; empty if it can."""
        return self.installer.stage_packages([self.machine], self.target_engine)

    def skipped_cases(self) -> Iterator[Message]:
        """Yield a note for the report on each interruption that cannot be tested in this lab."""
        if self.installer.context.data_tracker.baseline.stores:  # the drill checks volume data
            yield message("volume data from the loss of a node onwards (test that with certify)")
        if why := self._why_apt_cannot_upgrade:
            yield message("partly installed packages, with or without a power cut: {why}", why=why)
        elif not self.installer.cluster.hypervisor.is_available:  # the lab does not run on VMs
            yield message("a power cut during the upgrade (requires --provider=libvirt)")

    def run_cases(self) -> Iterator[Interruption]:
        """Run each case from a healthy swarm on the old engine. Stop at the first failed repair."""
        old_engine = self.installer.engine_by_node[self.machine.name]
        for case in self._cases():
            if self.installer.engine_by_node[self.machine.name] != old_engine:  # the last case upgraded it
                self._switch_engine(old_engine)
            result = self._run_case(case)
            yield result
            if result.problem:
                return

    def _cases(self) -> Iterator[_InterruptionCase]:
        config_advice = message("fix daemon.json, then run systemctl restart docker")
        reinstall_advice = message(
            "run apt-get install --fix-broken, reinstall the packages, then run systemctl restart docker"
        )
        invalid_config = message("daemon.json is invalid")
        yield _InterruptionCase(invalid_config, self._break_configuration, config_advice, self._fix_configuration)
        if not self._why_apt_cannot_upgrade:
            half_installed = message("packages are half installed")
            yield _InterruptionCase(half_installed, self._unpack_only, reinstall_advice, self._reinstall)
            if self.installer.cluster.hypervisor.is_available:
                yield _InterruptionCase(message("the power is cut"), self._cut_power, reinstall_advice, self._reinstall)
        replace_advice = message(
            "demote and remove the node, join a new one, and restore its volumes before you add its labels"
        )
        node_lost = message("the node and its disk are lost")
        yield _InterruptionCase(node_lost, self._lose_node, replace_advice, self._replace_node, replaces_node=True)

    def _run_case(self, case: _InterruptionCase) -> Interruption:
        """Inject the fault, apply the repair and compare the swarm with its earlier state. Raises LabBroken."""
        context = self.installer.context
        began = time.time()
        interrupted_state = message("state unknown")  # reported if the case fails before the fault is described
        with trace.phase("interrupted on {machine}: {case}", machine=self.machine, case=case.name):
            try:
                objects_before = read_objects(context)
                if self.installer.image_tracker:
                    self.installer.image_tracker.refresh([self.machine])
                if case.replaces_node:
                    context.data_tracker.stop()  # the node's volumes will be lost, so stop checking data
                interrupted_state = message("{left}; {others}", left=case.inject(), others=self._leader_status())
                case.repair()
                self.installer.wait_ready([self.machine])
                replaced = [self.machine.name] if case.replaces_node else []
                problems = list(find_changes(self.overload_guard.deployment, objects_before, replaced))
            except ConditionNotMet as problem:
                problems = [timeout_finding(summarize_error(problem))]
            if problems:  # a failed repair makes the decision NO-GO, so first rule out the lab as its cause
                require_healthy_lab(context.cluster, [each.text for each in problems], reasons=problems)
            failure = self.overload_guard.confirm_failures(problems, began)
        seconds = round(time.time() - began, 1)
        return Interruption(case.name, self.machine.name, interrupted_state, case.advice, failure, seconds)

    def _leader_status(self) -> Message:
        leader = current_leader(self.installer.cluster)
        return message("{machine} is the leader", machine=leader) if leader else message("there is no leader")

    def _switch_engine(self, engine: str) -> None:
        self.installer.change_and_recover(self.overload_guard.deployment, [self.machine], engine)

    def _break_configuration(self) -> Message:
        if self._why_apt_cannot_upgrade:  # either way, upgrade first; then restart with an invalid daemon.json
            self._switch_engine(self.target_engine)
        else:
            self.installer.install(self.machine, self.target_engine)
        config = json.loads(self.installer.daemon_json or "{}") | _INVALID_DAEMON_SETTING
        self.installer.write_daemon_json([self.machine], json.dumps(config))
        try:
            self.installer.restart([self.machine])
        except ConditionNotMet as problem:
            return summarize_error(problem)
        return message("Docker starts anyway")

    def _fix_configuration(self) -> None:
        self.installer.write_daemon_json([self.machine])  # without a text, it writes the original
        self.installer.restart([self.machine])

    def _unpack_only(self) -> Message:
        """Leave the packages unpacked but unconfigured, as an interrupted dpkg does."""
        line = f"dpkg --unpack --auto-deconfigure --force-depends {PACKAGE_DIRECTORY}/{self.target_engine}/*.deb"
        why = message("unpack the packages without configuring them")
        self.machine.run(line, why=why, check=False, timeout=INSTALL_SECONDS)
        self.installer.engine_by_node[self.machine.name] = self.target_engine
        return self._describe_partial_install()

    def _describe_partial_install(self) -> Message:
        names = self.machine.shell.quietly(_LIST_UNCONFIGURED_PACKAGES).split()
        docker_status = message("Docker is running") if dockerd_pids(self.machine) else message("Docker is down")
        return message("dpkg has not configured {packages:,}; {docker}", packages=names, docker=docker_status)

    def _cut_power(self) -> Message:
        self._unpack_only()
        power.cut_power(self.installer.cluster, [self.machine])
        power.power_on(self.installer.cluster, [self.machine])
        return message("{left}; {others}", left=self._describe_partial_install(), others=power.POWER_CUT_CAVEAT)

    def _reinstall(self) -> None:
        # apt refuses to install over broken dependencies. If this fails, `install` reports the cause.
        why = message("replace the packages")
        self.machine.run(f"{APT_INSTALL} --fix-broken", why=why, check=False, timeout=INSTALL_SECONDS)
        self.installer.install(self.machine, self.target_engine)
        self.installer.restart([self.machine])

    def _lose_node(self) -> Message:
        self._switch_engine(self.target_engine)  # the same machine later serves as the upgraded replacement
        nodes = read_objects(self.installer.context).objects_with_prefix("node/")
        (node,) = (each for each in nodes if each.name == self.machine.name)
        self._labels = node.fields["Spec"].get("Labels", {})
        engines.destroy_managers(self.installer.cluster, [self.machine])
        directory = self.machine.swarm_dir()
        return message("the swarm still lists the dead manager; {directory} is lost", directory=directory)

    def _replace_node(self) -> None:
        cluster, machine = self.installer.cluster, self.machine
        manager = next(each for each in cluster.managers if each != machine)
        membership.demote(machine, through=manager).or_raise()
        what = message("{machine} is removed after its demotion", machine=machine)
        remove = partial(membership.remove, machine.hostname, through=manager, force=True)
        cluster.wait(what, partial(conditions.poll_reply, remove, lambda reply: reply.succeeded), seconds=READY_SECONDS)
        machine.wipe_engine()
        self.installer.context.container_reader.excuse_machines([machine.name])
        if self.installer.image_tracker:
            self.installer.image_tracker.note_replacement(machine)
        membership.join_with_token(machine, membership.read_join_tokens(manager).manager, manager).or_raise()
        # Add the labels again: they belonged to the removed node object.
        for name, value in self._labels.items():
            manager.engine.docker(
                "node", "update", f"--label-add={name}={value}", machine.hostname, why=what
            ).or_raise()
