"""Save the nodes' packages before the upgrade, and go back to them, with the commands that the ticket then shows."""

from collections.abc import Mapping, Sequence
from functools import partial

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message, summarize_error
from swarmdrill._internal.commands.upgrade.engines import (
    INSTALL_SECONDS,
    DockerInstaller,
    EngineChange,
    describe_apt_failure,
    offer_staged_packages,
)
from swarmdrill._internal.commands.upgrade.outcome import DrillCommand
from swarmdrill._internal.commands.upgrade.rollback_script import INSTALLED, RollbackScript
from swarmdrill._internal.lab.swarm.machine import START_SECONDS, InjectedFault, Machine

# A node's image can have a build that Debian's mirror has replaced since. The ticket tells an operator to use
# dpkg-repack then. This does the same for each recorded package that apt cannot download.
REPACK_MISSING = r"""set -e; cd "$1"
for package in $(cat versions); do
  name=${package%=*}
  ls "$name"_*.deb || apt-get download "$package" || {
    mkdir -p -m 755 "$name" "$name/DEBIAN"; chmod g-s "$name" "$name/DEBIAN"
    dpkg --listfiles "$name" | while read -r file; do
      (cd "${DPKG_ROOT:-/}"; [ -d ".$file" ] || [ ! -e ".$file" ] || cp --archive --parents ".$file" "$1/$name")
    done
    dpkg --status "$name" | sed '/^Status:/d; /^Conffiles:/d; /^ \//d' > "$name/DEBIAN/control"
    for part in preinst postinst prerm postrm conffiles triggers; do
      file=$DPKG_ROOT/var/lib/dpkg/info/$name.$part
      [ ! -e "$file" ] || cp -p "$file" "$name/DEBIAN/$part"
    done
    dpkg-deb --build --nocheck -Znone "$name" "${name}_repacked.deb"; rm -r "$name"
  }
done"""


def save_packages(installer: DockerInstaller, original: str, target: str) -> list[DrillCommand]:
    """Save each node's packages, and return the command; none if the nodes can only be replaced. Raises LabBroken."""
    cluster, script = installer.cluster, RollbackScript.for_upgrade(original, target)

    def save(machine: Machine) -> Message:
        has_mirror = installer.context.spec.upgrade.installs_packages
        offer = "" if has_mirror else offer_staged_packages(machine, original)
        if not _run(machine, offer + script.save):
            return NO_MESSAGE
        _run(machine, f"{offer}set -- {script.directory}\n{REPACK_MISSING}")
        return _run(machine, offer + script.save)

    with trace.phase("save the packages of Docker {version}", version=original):
        problem = installer.stage_packages(cluster.machines, original) or _first(
            cluster.on_each(save, cluster.machines)
        )
    installer.rollback_script = script
    installer.why_not_saved = {machine.name: problem for machine in cluster.machines}
    return [] if problem else [DrillCommand(script.save, "all", machines=[*installer.why_not_saved])]


def downgrade(installer: DockerInstaller, machines: Sequence[Machine], original: str) -> EngineChange:
    """Put the nodes back on their saved packages, or replace them if apt cannot do that. Raises LabBroken."""
    cluster, script = installer.cluster, installer.rollback_script
    why_not = _first({machine.name: installer.why_not_saved[machine.name] for machine in machines})
    if why_not := why_not or _first(cluster.on_each(partial(_run, command=script.check), machines)):
        return installer.change_engine(machines, original, replacement_reason=why_not)
    installer.actions.add_commands(machines, script.check, script.downgrade)
    if installer.image_tracker:
        installer.image_tracker.refresh(machines)
    problem = NO_MESSAGE
    try:
        with trace.phase("replace the packages on {machines:,}", machines=machines):
            installer.start(machines, by=partial(_install_saved, installer, original=original))
        installer.wait_ready(machines)
    except ConditionNotMet as why:
        problem = summarize_error(why)
    return EngineChange(problem=problem)


def _install_saved(installer: DockerInstaller, machine: Machine, original: str) -> None:
    """Run the downgrade. Raises ConditionNotMet with apt's error. The caller finds out whether Docker has started."""
    installer.engine_by_node[machine.name] = ""  # the version is unknown unless apt succeeds
    machine.taken.add(InjectedFault.ENGINE)
    try:
        result = machine.run(
            installer.rollback_script.downgrade,
            why=message("replace the packages"),
            check=False,
            timeout=INSTALL_SECONDS + START_SECONDS,
        )
    finally:
        machine.taken.discard(InjectedFault.ENGINE)
    if INSTALLED not in result.stdout.splitlines():
        raise ConditionNotMet(describe_apt_failure(machine, result))
    installer.engine_by_node[machine.name] = original


def _run(machine: Machine, command: str) -> Message:
    """Run a command that stops nothing. Return why it failed, or an empty message. Raises LabBroken."""
    why = message("check that the packages can be installed")
    result = machine.run(command, why=why, check=False, timeout=INSTALL_SECONDS)
    return describe_apt_failure(machine, result) if result.exit_status != 0 else NO_MESSAGE


def _first(problem_by_machine: Mapping[str, Message]) -> Message:
    return next(filter(None, problem_by_machine.values()), NO_MESSAGE)
