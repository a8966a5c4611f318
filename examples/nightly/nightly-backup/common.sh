# shellcheck shell=bash disable=SC2034 source-path=SCRIPTDIR
# Settings and helpers for the other scripts.
set -euo pipefail
shopt -s inherit_errexit lastpipe nullglob

say() { echo "$HOSTNAME: $*" >&2; }
fail() { say "$@"; exit 1; }
usage() { sed -n '2,/^$/s/^# \?//p' "$0"; }

# matches WORD PATTERN...
matches() {
    local pattern
    for pattern in "${@:2}"; do
        # shellcheck disable=SC2053
        if [[ $1 == $pattern ]]; then return 0; fi
    done
    return 1
}

# is_within PATH DIRECTORY...
is_within() {
    local directory
    for directory in "${@:2}"; do
        if [[ $1/ == "$directory"/* ]]; then return 0; fi
    done
    return 1
}

# wait_for COMMAND...: repeat it until it succeeds. Only the last attempt shows its error.
wait_for() {
    local deadline=$((SECONDS + ${WAIT_SECONDS:-300}))
    while ((SECONDS < deadline)); do
        if "$@" &> /dev/null; then return 0; fi
        sleep 2
    done
    "$@" > /dev/null
}

# for_this_node ENTRY...: print the entries that begin with this node's name, without that name.
for_this_node() {
    local name rest
    printf '%s\n' "$@" | while read -r name rest; do
        if [[ $name == "$node" ]]; then echo "$rest"; fi
    done
}

# Identify this node, and keep other backups and restores off it.
open_node() {
    # A docker command would start a daemon that an operator has stopped.
    wait_for systemctl is-active docker || fail "Docker is not running."
    docker info --format '{{.Name}} {{.Swarm.LocalNodeState}} {{.DockerRootDir}}' | read -r node membership data_root
    matches "$node" "${nodes[@]}" || fail "Add $node to MANAGER_NODES or WORKER_NODES in backup.conf."
    export RESTIC_REPOSITORY=$REPOSITORIES/$node
    install -d -m 700 "$work"
    exec 9> "$work/lock"
    flock --nonblock 9 || fail "Another backup or restore is running."
}

tasks_of() { docker ps --quiet --no-trunc --filter "label=com.docker.swarm.service.name=$1"; }

# Print the container, writability, name and real path of each mount of a running container, separated by tabs.
list_mounts() {
    local container writable name path
    local device='{{or (index .Options "device") .Mountpoint .Name}}'
    # One request, because a container can end between `docker ps` and `docker inspect`.
    curl --silent --show-error --fail --unix-socket /run/docker.sock http://localhost/containers/json |
        jq -r '.[] | .Id as $id | .Mounts[]? | select(.Type != "tmpfs") | [$id, .RW, .Name // .Source] | @tsv' |
        while IFS=$'\t' read -r container writable name; do
            if [[ $name =~ $ANONYMOUS ]]; then continue; fi
            path=$name
            [[ $name == /* ]] || path=$(docker volume inspect --format "$device" "$name")
            printf '%s\t%s\t%s\t%s\n' "$container" "$writable" "$name" "$(realpath -m -- "$path")"
        done
}

# data_path VOLUME_OR_PATH
data_path() { if [[ $1 == /* ]]; then realpath -m "$1"; else realpath -m "$data_root/volumes/$1/_data"; fi; }

# database_task SERVICE VOLUME_OR_PATH: print the container that keeps its data there.
database_task() {
    local task expected container path
    task=$(tasks_of "$1") expected=$(data_path "$2")
    list_mounts | while IFS=$'\t' read -r container _ _ path; do
        if [[ $container == "$task" && $path == "$expected" ]]; then echo "$task"; fi
    done | uniq | grep . || fail "Exactly one task of $1 must run here, with its data in $expected."
}

# Succeed if the path is or holds a mount point, which a restore must not move away.
has_mounts() {
    local target found=1
    findmnt --list --json --output=TARGET | jq -r '.filesystems[].target' | while read -r target; do
        if is_within "$target" "$1"; then found=0; fi
    done
    return "$found"
}

ANONYMOUS='^[0-9a-f]{64}$'
here=$(dirname "$(realpath "$0")")
work=${NIGHTLY_BACKUP_WORK:-/var/lib/nightly-backup}
credentials=${NIGHTLY_BACKUP_ENV:-/etc/nightly-backup.env}
# The guards must ask the daemon that systemctl restarts, whatever root's current context is.
unset DOCKER_HOST
export DOCKER_CONTEXT=default

if grep -qs $'\r' "$here/backup.conf" "$credentials"; then
    fail "Remove the Windows line endings from backup.conf and $credentials."
fi
source "$here/backup.conf"
# shellcheck source=/dev/null
if [[ -e $credentials ]]; then set -a; source "$credentials"; set +a; fi

nodes=("${MANAGER_NODES[@]}" "${WORKER_NODES[@]}")
matches "$STATE_NODE" "" "${MANAGER_NODES[@]}" || fail "STATE_NODE must be one of MANAGER_NODES in backup.conf."
for entry in "${DATABASES[@]}" "${PATHS[@]}"; do
    matches "${entry%% *}" "${nodes[@]}" || fail "\"$entry\" in backup.conf does not begin with a node's name."
done
