#!/bin/bash
# Save this node's databases, volumes and paths with restic, and on STATE_NODE the swarm state. No service stops.
# Usage: backup.sh
#        backup.sh restic ARGUMENT...    run restic on this node's repository, such as `init` or `snapshots`

# shellcheck source-path=SCRIPTDIR
source "$(dirname "$(realpath "$0")")/common.sh"

# restic retries a failing repository for a long time. On SIGINT, it removes its lock.
restic() { timeout --verbose --foreground --signal=INT --kill-after=10 "$TIME_LIMIT" restic "$@" < /dev/null; }

# save TAG ARGUMENT...: restic also stores a snapshot that it could not read in full. Restores take only complete ones.
save() {
    local id
    id=$(restic backup --quiet --json --tag="$1" --group-by=tags "${@:2}" | jq -er '.snapshot_id // empty') ||
        fail "Could not save $1."
    restic tag --quiet --add=complete "$id" > /dev/null
    say "Saved $1."
}

save_database() {
    local service=$1 volume=$2 script task
    script=$(< "$here/$3.sh")
    [[ ! -e $work/unloaded/$service ]] || fail "The restore of $service is unfinished. Run: restore.sh load"
    task=$(database_task "$service" "$volume")
    save "database:$service" --stdin-filename=dump --stdin-from-command -- docker exec "$task" sh -c "$script" sh dump
}

save_files() {
    local name path writable paths=() dumped=() status=0
    for_this_node "${DATABASES[@]}" | while read -r _ name _; do dumped+=("$(data_path "$name")"); done
    docker volume ls --quiet --filter driver=local | sed -E "/$ANONYMOUS/d" |
        xargs -r docker volume inspect | jq -r '.[] | select(.Options.device | not) | "\(.Name) \(.Mountpoint)"' |
        while read -r name path; do
            path=$(realpath -m "$path")
            matches "$name" "${EXCLUDE[@]}" || is_within "$path" "${dumped[@]}" || paths+=("$path")
        done
    for_this_node "${PATHS[@]}" | while read -r path; do
        [[ $path == /* && -e $path ]] || fail "No files were saved: $path in PATHS is not an existing, absolute path."
        paths+=("$(realpath "$path")")
    done
    # With the procedure itself, even a node without data has a snapshot. So a missing one is always an error.
    save files "$here" "${paths[@]}"

    for path in "${paths[@]}" "${dumped[@]}"; do
        has_mounts "$path" || continue
        say "restore.sh could not replace $path, which is or holds a mount point. Keep the data in directories below it."
        status=1
    done
    for path in "${dumped[@]}"; do
        is_within "$path" "${paths[@]}" || continue
        say "PATHS must not include $path, which holds a database. List the directories beside it."
        status=1
    done
    list_mounts | while IFS=$'\t' read -r _ writable name path; do
        if [[ $writable == false || -S $path ]] || matches "$name" "${EXCLUDE[@]}"; then continue; fi
        if is_within "$path" "${paths[@]}" "${dumped[@]}"; then continue; fi
        say "$name is writable, and was not saved. Add its path to PATHS, or $name to EXCLUDE."
        status=1
    done
    return "$status"
}

# Fail unless Docker can restart here without stopping a container or costing the swarm its leader.
check_restart() {
    local refusal="The swarm state was not saved" swarm self managers address containers others=0
    [[ $(systemctl show --property=ExecStartPre docker) == *copy-state.sh* ]] ||
        fail "$refusal: docker.service lacks its drop-in. Run install.sh."
    if [[ $(dockerd --help) == *--validate* ]]; then
        dockerd --validate &> /dev/null || fail "$refusal: Docker would not start again. See \`dockerd --validate\`."
    fi
    swarm=$(docker info --format '{{json .Swarm}}')
    holds "$swarm" '.Cluster.ID | length > 0' || fail "$refusal: this node is no manager, or the swarm has no leader."
    holds "$swarm" '.Cluster.Spec.EncryptionConfig.AutoLockManagers == false' ||
        fail "$refusal: with autolock, this manager would stay locked. Leave STATE_NODE empty."
    # A restore drops the log's last entry unless it is marked as committed. Make that one an empty update.
    wait_for docker node update "$(jq -r .NodeID <<< "$swarm")"

    self=$(docker node inspect --format '{{json .}}' self)
    managers=$(docker node ls --quiet | xargs docker node inspect | jq 'map(select(.ManagerStatus))')
    # Swarm lists a dead manager as reachable for some seconds, so connect to each one too.
    jq -r --argjson self "$self" '.[] | select(.ID != $self.ID and .Spec.Role == "manager" and .Status.State == "ready")
        | .ManagerStatus | select(.Reachability == "reachable") | .Addr' <<< "$managers" | tr -d '[]' |
        while read -r address; do
            if timeout 3 bash -c ": < /dev/tcp/${address%:*}/${address##*:}" 2> /dev/null; then ((++others)); fi
        done
    holds "$managers" "$others > length / 2" ||
        fail "$refusal: without this one, $others of $(jq length <<< "$managers") managers are up, which is no quorum."
    holds "$self" '.ManagerStatus.Leader | not' ||
        fail "$refusal: this manager is the leader. Stop Docker here until another one leads."
    containers=$(docker ps --format '{{.Names}}' | xargs)
    [[ ! $containers ]] || fail "$refusal: a restart of Docker would stop $containers."
    holds "$self" '.Spec.Availability != "active"' || fail "$refusal: a task could start here at any time. Drain $node."
}

holds() { jq -e "$2" <<< "$1" > /dev/null; }
is_back() { [[ $(docker node inspect -f '{{.Status.State}} {{.ManagerStatus.Reachability}}' self) == "ready reachable" ]]; }

save_state() {
    trap 'rm -rf "$work/state"' EXIT
    rm -rf "$work/state"
    check_restart
    mkdir "$work/state"
    ln -s "$data_root/swarm" "$work/state/request"
    # systemd runs copy-state.sh between the stop and the start, and finishes this job even if the backup is killed.
    systemctl try-restart docker
    wait_for is_back || fail "This manager has not rejoined the swarm. See \`journalctl -u docker\`."
    [[ -d $work/state/swarm ]] || fail "The swarm state could not be copied to $work. See \`journalctl -u docker\`."
    cd "$work/state"
    docker node inspect --format '{{.ManagerStatus.Addr}}' self > address
    save state swarm address
}

check_node_list() {
    local name
    docker node ls --format '{{.Hostname}}' | while read -r name; do
        matches "$name" "${nodes[@]}" || fail "$name has no backup. Add it to backup.conf, and install the backup there."
    done
}

# attempt COMMAND...: note a failure, and go on. `COMMAND || ...` would turn off `set -e` inside it.
attempt() {
    set +e
    (set -e; "$@")
    failures=$((failures + ($? != 0)))
    set -e
}

case ${1:-} in
"") open_node ;;
restic) open_node; exec "$@" ;;
-h | --help) usage; exit ;;
*) usage >&2; exit 2 ;;
esac
[[ $membership != inactive ]] || fail "This node is in no swarm. Restore it first, or its newest backup would be empty."
# This removes only stale locks. If the repository is out of reach, the backup ends here.
restic unlock --quiet

failures=0
# Dumps come first, so that the files that their rows refer to are saved too.
for_this_node "${DATABASES[@]}" | while read -r service volume engine; do
    attempt save_database "$service" "$volume" "$engine"
done
attempt save_files
if matches "$node" "${MANAGER_NODES[@]}"; then attempt check_node_list; fi
if [[ $node == "$STATE_NODE" ]]; then attempt save_state; fi
((failures == 0)) || fail "The backup is incomplete. No old snapshot was removed."

restic check --quiet --read-data-subset=5%
# Each part has its own history, in which incomplete snapshots do not count.
restic forget --quiet --prune --group-by=tags "${RETENTION[@]}"
