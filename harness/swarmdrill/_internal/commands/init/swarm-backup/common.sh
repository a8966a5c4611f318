# shellcheck shell=bash source-path=SCRIPTDIR
# What backup.sh and restore.sh share: the work directory, ssh, and cleaning up at any exit.
set -euo pipefail
umask 077
export LC_ALL=C
here=$(dirname "$(realpath "${BASH_SOURCE[0]}")")

say() { echo "$*" >&2; }
fail() { say "$*"; exit 1; }
usage() { sed -n '2,/^$/s/^# \?//p' "$0"; }

# matches TEXT PATTERN...
matches() {
    local pattern
    # shellcheck disable=SC2053
    for pattern in "${@:2}"; do [[ $1 != $pattern ]] || return 0; done
    return 1
}

source "$here/settings.sh"
source "$here/plan.sh"
source "$here/swarm.sh"
source "$here/inventory.sh"

# Removed after each run. It has a name of its own, since WORK_DIR may hold other programs' files.
scratch=$WORK_DIR/swarm-backup.tmp
# The content of a backup: nodes/HOSTNAME/ with data.tar and its list of paths, stack-files.tar, inventory and plan/.
spool=$scratch/spool
# A copy of plan/, which exists until the swarm is back.
pending=$WORK_DIR/pending
# Exists from the moment at which a restore replaces data until it has done so on every node.
half_restored=$WORK_DIR/half-restored
# The repository for messages, without a password in its URL.
export repository=${RESTIC_REPOSITORY/:\/\/*@/://}
# The ssh destination of each host name.
declare -A destination

# Bind mounts of these paths belong to the operating system, and are neither saved nor restored.
SYSTEM_PATHS='^/(etc(/pki|/ssl)?|root|tmp|usr(/local|/share)?|var(/lib)?)?$'
SYSTEM_PATHS+='|^/(boot|dev|proc|sys|(var/)?run|(usr/)?(s?bin|lib|lib64)|root/\.ssh|usr/(include|src)'
SYSTEM_PATHS+='|usr/share/(ca-certificates|zoneinfo)|var/log|var/lib/(containerd|dbus)'
SYSTEM_PATHS+='|var/lib/docker(/volumes)?$|var/lib/docker/(buildkit|containerd|containers|image|network|overlay2|swarm)'
SYSTEM_PATHS+='|etc/(ca-certificates|docker|ssh|ssl/certs|systemd)'
SYSTEM_PATHS+='|etc/(group|hostname|hosts|localtime|machine-id|os-release|passwd|resolv\.conf|shadow|timezone))(/|$)'
export SYSTEM_PATHS ANONYMOUS='^[0-9a-f]{64}$'

# retry SECONDS COMMAND...
retry() {
    local end=$((SECONDS + $1))
    until "${@:2}"; do ((SECONDS < end)) || return 1; sleep 2; done
}

lock() {
    mkdir -p "$WORK_DIR"
    exec 9>> "$WORK_DIR/lock"
    flock --wait 10 9 || fail "Another backup or restore is running."
}

# [input=FILE] on HOSTNAME COMMAND...: run a command or a function of node.sh on a node.
on() {
    # shellcheck disable=SC2016,SC2029
    { cat "$here/node.sh"; printf '%q ' "${@:2}"; echo '; exit'; cat "${input:-/dev/null}"; } |
        ssh "${SSH_OPTIONS[@]}" "${destination[$1]:-$1}" 'if [ "$(id -u)" = 0 ]; then bash -s; else sudo -n bash -s; fi'
}

# with_unlock_key HOSTNAME COMMAND...: like `on`, with the unlock key as the input if the node is a manager.
with_unlock_key() {
    if grep -Fxq "$1" "$pending/managers"; then input=$pending/unlock-key on "$@"; else on "$@"; fi
}

# each_node FUNCTION ARGUMENT...: call FUNCTION HOSTNAME ARGUMENT... for all nodes at once, and wait for every call.
each_node() {
    local host job jobs=() status=0
    for host in "${!destination[@]}"; do "$1" "$host" "${@:2}" & jobs+=($!); done
    for job in "${jobs[@]}"; do wait "$job" || status=1; done
    return "$status"
}

# data_root HOSTNAME: print Docker's data root at the time of the backup.
data_root() { jq -er .DockerRootDir "$spool/nodes/$1/info.json"; }

# excluded HOSTNAME: print the paths that the backup leaves out of the saved ones. Earlier versions left out none.
excluded() { cat "$spool/nodes/$1/excluded" 2> /dev/null || true; }

# Fill `destination` with the nodes that answer. Fail unless all do.
find_nodes() {
    local node host status=0
    destination=()
    for node in "${NODES[@]}"; do
        if host=$(on "$node" uname -n); then destination[$host]=$node; else status=1; fi
    done
    return "$status"
}

# Set `manager` to a node that can manage the swarm, and `nodes` to the swarm's nodes as JSON.
find_manager() {
    for manager in "${!destination[@]}"; do nodes=$(on "$manager" api /nodes 2> /dev/null) && return 0; done
    return 1
}

# The EXIT trap: leave the swarm running, unless that would start it on half-restored data.
# In a trap, a bare `return` gives the status from before the trap, so the functions that it calls always name theirs.
finish() {
    local status=$? job
    set +e
    trap '' HUP INT PIPE TERM
    [[ ! ${interrupted:-} ]] || say "Interrupted, so this run is incomplete. Wait while it cleans up."
    for job in $(jobs -p); do pkill -P "$job"; done
    wait
    rm -rf "$spool"
    if [[ -e $half_restored ]]; then say "A restore is unfinished, so Docker was not started. Run restore.sh again."
    elif [[ ${must_resume:-} && -d $pending ]]; then resume
    fi
    rm -rf "$scratch"
    exit "$status"
}

# begin: take the lock, and clean up at any exit.
begin() {
    lock
    [[ ! -e $pending || (-f $pending/pinned && -f $pending/managers) ]] ||
        fail "These scripts did not create $pending. Move it, or choose another WORK_DIR. Nothing was changed."
    trap finish EXIT
    trap 'interrupted=yes; exit 1' HUP INT PIPE TERM
    rm -rf "$scratch"
    mkdir -p "$spool"
}
