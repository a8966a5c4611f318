"""Compare the limits, capabilities, mount flags and address families of each service's tasks across an upgrade.

The comparison needs no rule about a release, and it never affects the decision.
"""

import json
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from importlib.resources import files

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.commands.upgrade.outcome import (
    HOST_MAXIMUM,
    TaskChange,
    TaskComparison,
    TaskProperty,
    UpgradeStep,
)
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.workload.services import list_task_containers
from swarmdrill._internal.pipeline.monitoring.monitor import OWN_NAME_PREFIX

# One task's values, by property and subject. A subject is the name of a limit, a mount point or an interface.
Task = Mapping[tuple[TaskProperty, str], frozenset[str]]
TasksByService = Mapping[str, Sequence[Task]]
_Values = Iterator[tuple[tuple[TaskProperty, str], frozenset[str]]]

_PROGRAM = files("swarmdrill._internal.execution") / "on_machines" / "read-tasks"
_READ_SECONDS = 15
_LIMIT = re.compile(r"^Max (.+?) +(\d+|unlimited) +(\d+|unlimited)\b", re.MULTILINE)
_SET_BY_MEMORY_SIZE = "pending signals"  # the kernel computes this limit at each boot
# The effective set is left out: it depends on whether an entrypoint has changed its user yet.
_BOUNDING_SET = re.compile(r"^CapBnd:\s*([0-9a-f]+)$", re.MULTILINE)
# By bit number; see linux/capability.h.
_CAPABILITIES = (
    *("CHOWN", "DAC_OVERRIDE", "DAC_READ_SEARCH", "FOWNER", "FSETID", "KILL", "SETGID", "SETUID", "SETPCAP"),
    *("LINUX_IMMUTABLE", "NET_BIND_SERVICE", "NET_BROADCAST", "NET_ADMIN", "NET_RAW", "IPC_LOCK", "IPC_OWNER"),
    *("SYS_MODULE", "SYS_RAWIO", "SYS_CHROOT", "SYS_PTRACE", "SYS_PACCT", "SYS_ADMIN", "SYS_BOOT", "SYS_NICE"),
    *("SYS_RESOURCE", "SYS_TIME", "SYS_TTY_CONFIG", "MKNOD", "LEASE", "AUDIT_WRITE", "AUDIT_CONTROL", "SETFCAP"),
    *("MAC_OVERRIDE", "MAC_ADMIN", "SYSLOG", "WAKE_ALARM", "BLOCK_SUSPEND", "AUDIT_READ", "PERFMON", "BPF"),
    "CHECKPOINT_RESTORE",
)
_MOUNT = re.compile(r"^(?:\S+ ){4}(\S+) (\S+) ", re.MULTILINE)  # the mount point and its flags
_MOUNT_FLAGS = frozenset({"ro", "rw", "nosuid", "nodev", "noexec"})
_OCTAL_ESCAPE = re.compile(r"\\([0-7]{3})")
_LOCAL_IPV4_ADDRESS = re.compile(r"-- ([\d.]+)\n(?: +/.*\n)*? +/32 host LOCAL")
_IPV6_SCOPE = re.compile(r"^[0-9a-f]{32} \S+ \S+ (\S+) ", re.MULTILINE)
_GLOBAL_SCOPE, _HOST_SCOPE = "00", "10"


def read_tasks(cluster: Cluster, machines: Sequence[Machine]) -> TasksByService:
    """Read the running tasks of the user's services. Those of a machine that does not answer are left out."""
    tasks = defaultdict(list)
    with trace.step("read the tasks' limits, capabilities, mounts and addresses"):
        for found in cluster.on_each(_read_machine, machines).values():
            for service, task in found:
                tasks[service].append(task)
    return dict(tasks)


def read_upgraded_tasks(cluster: Cluster, steps: Sequence[UpgradeStep], versions: Sequence[str]) -> TasksByService:
    """Read the tasks on the nodes that got furthest. After a failed step, the other nodes still run an old engine."""
    last_steps = {name: step for step in steps for name in step.machines}
    reached = {name: step.version for name, step in last_steps.items() if not step.problem}
    newest = next((each for each in reversed(versions[1:]) if each in reached.values()), "")
    return read_tasks(cluster, [each for each in cluster.machines if reached.get(each.name) == newest])


def _read_machine(machine: Machine) -> list[tuple[str, Task]]:
    try:
        containers = [each for each in list_task_containers(machine) if not each.service.startswith(OWN_NAME_PREFIX)]
        services = {each.container_id: each.service for each in containers}
        if not services:
            return []
        program = _PROGRAM.read_text(encoding="utf-8")
        output = machine.shell.quietly(f"python3 -IS - {' '.join(services)}", program, timeout=_READ_SECONDS)
    except ConditionNotMet, LabBroken:  # the checks that decide report a broken engine or lab
        return []
    return [(services[container], parse_task(texts)) for container, texts in json.loads(output).items()]


def parse_task(texts: Mapping[str, str]) -> Task:
    """Return a task's values from the texts of its files in /proc/PID."""
    return dict(
        (
            *_parse_limits(texts["limits"], texts.get("node-limits", "")),
            *_parse_capabilities(texts["status"]),
            *_parse_mounts(texts["mountinfo"]),  # of two mounts at one path, the later one hides the other
            *_parse_address_families(texts["net/fib_trie"], texts.get("net/if_inet6", "")),
        )
    )


def _parse_limits(limits: str, node_limits: str) -> _Values:
    """Yield a task's limits. The hard limits of the node's first process come from the lab's host."""
    ceilings = {name: hard for name, _, hard in _LIMIT.findall(node_limits) if hard not in ("0", "unlimited")}
    for name, soft, hard in _LIMIT.findall(limits):
        if name != _SET_BY_MEMORY_SIZE:
            for kind, value in ((TaskProperty.SOFT_LIMIT, soft), (TaskProperty.HARD_LIMIT, hard)):
                yield (kind, name), frozenset({HOST_MAXIMUM if value == ceilings.get(name) else value})


def _parse_capabilities(status: str) -> _Values:
    names = dict(enumerate(_CAPABILITIES))
    for mask in (int(each, 16) for each in _BOUNDING_SET.findall(status)):
        bits = (bit for bit in range(mask.bit_length()) if mask >> bit & 1)
        yield (TaskProperty.CAPABILITIES, ""), frozenset(f"CAP_{names.get(bit, bit)}" for bit in bits)


def _parse_mounts(mountinfo: str) -> _Values:
    for escaped, flags in _MOUNT.findall(mountinfo):
        path = _OCTAL_ESCAPE.sub(lambda match: chr(int(match[1], 8)), escaped)
        yield (TaskProperty.MOUNT_FLAGS, path), _MOUNT_FLAGS.intersection(flags.split(","))


def _parse_address_families(fib_trie: str, if_inet6: str) -> _Values:
    """Tell only loopback from the rest, because Docker 28 numbers a task's other interfaces at random."""
    ipv4_scopes = {
        _HOST_SCOPE if each.startswith("127.") else _GLOBAL_SCOPE for each in _LOCAL_IPV4_ADDRESS.findall(fib_trie)
    }
    scopes_by_family = {"IPv4": ipv4_scopes, "IPv6": set(_IPV6_SCOPE.findall(if_inet6))}
    for kind, scope in ((TaskProperty.LOOPBACK_FAMILIES, _HOST_SCOPE), (TaskProperty.NETWORK_FAMILIES, _GLOBAL_SCOPE)):
        yield (kind, ""), frozenset(family for family, scopes in scopes_by_family.items() if scope in scopes)


def compare_tasks(before: TasksByService, after: TasksByService) -> TaskComparison:
    """Return each difference once, with the services that share it."""
    compared = sorted(before.keys() & after.keys())
    services_by_change = defaultdict(list)
    for service in compared:
        for change in _find_differences(before[service], after[service]):
            services_by_change[change].append(service)
    changes = [
        TaskChange(kind, subject, old, new, services)
        for (kind, subject, old, new), services in services_by_change.items()
    ]
    changes.sort(key=lambda each: (-len(each.services), [*TaskProperty].index(each.property), each.subject))
    return TaskComparison(compared, sorted(before.keys() ^ after.keys()), changes)


def _find_differences(
    before: Sequence[Task], after: Sequence[Task]
) -> Iterator[tuple[TaskProperty, str, tuple[str, ...], tuple[str, ...]]]:
    """Yield the values that no task had before. A mount on only one side is left out, because its path may hold ids."""
    for key in dict.fromkeys(key for task in before for key in task):
        old, new = ({task[key] for task in tasks if key in task} for tasks in (before, after))
        if new and old.isdisjoint(new):
            yield *key, min(tuple(sorted(each)) for each in old), min(tuple(sorted(each)) for each in new)
