"""Read the health of lab machines, from which `judge.attribution` decides whether a failure is the lab's fault."""

import json
import time
from collections.abc import Collection, Sequence
from dataclasses import replace
from string import Template

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message, summarize_error
from swarmdrill._internal.judge import engine_log
from swarmdrill._internal.judge.attribution import LabHealth, MachineFault, MachineHealth
from swarmdrill._internal.lab.swarm.cluster import WORKLOAD_IMAGE, Cluster
from swarmdrill._internal.lab.swarm.engine import SOCKET
from swarmdrill._internal.lab.swarm.machine import CAT_ENGINE_LOGS, FIND_DATA_ROOT, InjectedFault, Machine

# The health script takes under a second, or up to two with ten labs on two CPUs. A machine that needs longer than this
# (before scaling) is too slow to judge, because its engine misses its own timeouts too.
COMMAND_SECONDS = 10
PEER_CONNECT_SECONDS = 3  # the time allowed for another machine to refuse a connection
DISCARD_PORT = 9  # RFC 863. Nothing listens there, so a reachable machine refuses the connection at once.
_AS_MACHINE_FAULT = {
    InjectedFault.ENGINE: MachineFault.ENGINE_DOWN,
    InjectedFault.DISK: MachineFault.DISK,
    InjectedFault.CLOCK: MachineFault.CLOCK,
}


def _awk_contains_any(*texts: str) -> str:
    return " || ".join(f"index($0, {json.dumps(each)})" for each in texts)


# An awk program that counts unexpected engine restarts: after a silent exit, a foreign signal or resource exhaustion.
# A start counts unless it is the first, or the previous run logged its own shutdown or fatal error (`logged_exit`).
# A kill by the drill resets the count and excuses the next start (`deliberate`). Each `$is_` tests a log line.
COUNT_RESTARTS_AWK = Template("""
$is_start {
    if (started && !logged_exit && !deliberate) restarts++; started = 1; logged_exit = deliberate = 0
}
($is_exit) &&
    !($is_exhaustion) { logged_exit = 1 }
$is_external_signal { logged_exit = 0 }
$is_kill_by_drill { restarts = 0; deliberate = 1 }
END { print restarts + 0 }
""").substitute(
    is_start=_awk_contains_any(engine_log.STARTUP_LINE),
    is_exit=_awk_contains_any(engine_log.SHUTDOWN_LINE, *engine_log.FATAL_MARKERS),
    is_exhaustion=_awk_contains_any(*engine_log.EXHAUSTION_MARKERS),
    is_external_signal=_awk_contains_any(engine_log.EXTERNAL_SIGNAL_LINE),
    is_kill_by_drill=_awk_contains_any(engine_log.KILLED_BY_DRILL_LINE),
)

_CURL = f"curl -sS --max-time {COMMAND_SECONDS // 2} --unix-socket {SOCKET}"
# The files that hold a stopped engine's image names: for a graph driver, and for the containerd image store.
_IMAGE_LISTS = '"$root"/image/*/repositories.json /var/lib/containerd/io.containerd.metadata.v1.bolt/meta.db'
# Prints one line each: the unit's state, the engine's reply to a ping, free megabytes, Unix time, whether the workload
# image exists (`image` or `none`), the number of unexpected restarts, and the unreachable addresses among `$others`.
# The first `case` asks the engine for the image by HTTP. Without a clear status, `*)` searches the engine's files.
_HEALTH_SCRIPT = f"""
state=$(systemctl show docker.service --property=LoadState,ActiveState --value | paste -sd' ')
echo "$state"
answer=
[ "$state" != "loaded active" ] ||
    answer=$({_CURL} http://docker/_ping 2>&1)
echo "$answer" | head -n 1
root={FIND_DATA_ROOT}
df --block-size=1M --output=avail 2>/dev/null / "$root" | tail -n 1
date +%s
case $([ "$answer" != OK ] || {_CURL} -o /dev/null -w '%{{http_code}}' http://docker/images/{WORKLOAD_IMAGE}/json) in
    200) echo image ;;
    404) echo none ;;
    *) grep --quiet --no-messages -e '"{WORKLOAD_IMAGE}"' -e library/{WORKLOAD_IMAGE} {_IMAGE_LISTS} \
&& echo image || echo none ;;
esac
{CAT_ENGINE_LOGS} | awk '{COUNT_RESTARTS_AWK}'
for address in $others; do
    {{
        error=$(LC_ALL=C timeout {PEER_CONNECT_SECONDS} bash -c "exec 3<>/dev/tcp/$address/{DISCARD_PORT}" 2>&1) ||
            case $error in *refused*) ;; *) printf '%s ' "$address" ;; esac
    }} &
done
wait
echo
"""


def read_health(cluster: Cluster, deliberate_faults: Collection[MachineFault] = ()) -> LabHealth:
    """Read each powered-on machine's health. `deliberate_faults` and injected faults are marked as intended."""
    powered_on = [each for each in cluster.machines if InjectedFault.POWER not in each.taken]  # `taken`: its faults

    def read(machine: Machine) -> MachineHealth:
        injected_faults = [_AS_MACHINE_FAULT[each] for each in machine.taken]
        intended_faults = frozenset({*deliberate_faults, *injected_faults})
        try:
            health = _read_machine_health(machine, [each.address for each in powered_on if each != machine])
        except LabBroken as problem:
            return MachineHealth(machine.name, intended_faults, unreachable=summarize_error(problem))
        missing_image = health.missing_image if cluster.has_workload_image else ""  # only if it should be there
        return replace(health, intended=intended_faults, missing_image=missing_image)

    return LabHealth(tuple(cluster.on_each(read, powered_on).values()))


def _read_machine_health(machine: Machine, peer_addresses: Sequence[str]) -> MachineHealth:
    script = f"others='{' '.join(peer_addresses)}'{_HEALTH_SCRIPT}"
    sent_at = time.time()
    result = machine.run(script, why=message("check the lab's health"), timeout=COMMAND_SECONDS)
    answered_at = time.time()
    state, ping_reply, free_mb, machine_time, image_reply, restarts, unreachable_peers = result.stdout.splitlines()
    load_state, _, active_state = state.partition(" ")  # systemd's, such as "loaded active"
    is_stopped_on_purpose = load_state == "masked" or InjectedFault.ENGINE in machine.taken
    is_down = not is_stopped_on_purpose and active_state not in ("active", "activating", "reloading", "deactivating")
    ignores_pings = state == "loaded active" and ping_reply != "OK"
    is_clock_right = sent_at - COMMAND_SECONDS < int(machine_time) < answered_at + COMMAND_SECONDS
    has_exited = is_down or int(restarts) > 0  # the engine's log is large, so it is fetched only in this case
    return MachineHealth(
        machine.name,
        silent=(ping_reply or message("nothing")) if ignores_pings else "",  # the failed ping's error
        exits=engine_log.engine_exits(machine.engine_log(0), running=not is_down) if has_exited else (),
        cut_off_from=tuple(unreachable_peers.split()),
        free_mb=int(free_mb),
        clock_offset=0 if is_clock_right else int(machine_time) - answered_at,
        missing_image="" if image_reply == "image" else WORKLOAD_IMAGE,
    )
