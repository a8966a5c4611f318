#!/bin/bash
# Restore data on this node. Nothing changes until all of it is downloaded, and what it replaces is kept.
# Usage: restore.sh [OPTION]... volume NAME | path PATH | database SERVICE
#        restore.sh [OPTION]... STAGE
#   --overwrite     also replace data that exists, and restart the containers that use it
#   --before=TIME   use the last backup before that time, such as '2026-03-01 12:00'
# restore-swarm.sh runs the stages: fetch, fetch-state, apply, apply-state, load and discard.

# shellcheck source-path=SCRIPTDIR
source "$(dirname "$(realpath "$0")")/common.sh"

# Without a lock, a full or read-only repository restores too.
restic() { command restic --no-lock "$@" < /dev/null; }

# choose TAG: set `snapshot` to the newest complete snapshot, and `saved_paths` to its paths as JSON.
choose() {
    local id time paths chosen_time
    snapshot=
    restic snapshots --json --tag="$1,complete" | jq -r '.[] | "\(.id) \(.time) \(.paths)"' |
        while read -r id time paths; do
            if [[ $before ]] && (($(date +%s --date="$time") >= before)); then continue; fi
            snapshot=$id saved_paths=$paths chosen_time=$time
        done
    [[ $snapshot ]] || fail "$RESTIC_REPOSITORY has no complete snapshot of $1${before:+ before that time}."
    say "Using $1 from $(date '+%F %T %Z' --date="$chosen_time")."
}

# size_of PATH: print its bytes in the chosen snapshot.
size_of() {
    restic ls --json --recursive "$snapshot" "$1" |
        jq -en 'reduce (inputs | select(.path)) as $file (null; . + ($file.size // 0))' ||
        fail "$1 is not in that snapshot, or cannot be read. Choose an older one with --before."
}

# download PATH DIRECTORY BYTES: put that path of the chosen snapshot into the directory.
download() {
    local size=$3 free pattern
    free=$(df --output=avail --block-size=1 "$2" | tail -1)
    ((size + size / 10 < free)) || fail "$2 has no room for $(numfmt --to=si "$size")B."
    pattern=$(basename "$1" | sed 's/[][*?\\]/\\&/g')
    restic restore --quiet --sparse "$snapshot:$(dirname "$1")" --include="/$pattern" --target="$2" > /dev/null
    [[ -e $2/${1##*/} ]] || fail "restic did not restore $1."
}

may_replace() {
    if [[ $overwrite || ! -e $1 || ! $(ls -A "$1") ]]; then return 0; fi
    say "Keeping $1, which has data. To replace it, add --overwrite."
    return 1
}

# stage PATH: create the directory for its replacement, on the same file system.
stage() {
    if has_mounts "$1"; then fail "$1 is or holds a mount point. Restore the paths below that one by one."; fi
    if [[ $1 =~ ^"$data_root"/volumes/([^/]+)/_data$ ]]; then docker volume create "${BASH_REMATCH[1]}" > /dev/null; fi
    echo "$1" >> "$plan/paths"
    rm -rf "$1.restoring"
    install -d -m 700 "$1.restoring"
}

fetch_path() {
    local size
    may_replace "$1" || return 0
    size=$(size_of "$1")
    stage "$1"
    download "$1" "$1.restoring" "$size"
}

# A dump is loaded into a new server on an empty volume. That also works if the old server no longer starts.
fetch_database() {
    local service=$1 path size
    path=$(data_path "$2")
    if is_within "$path" "${fetched[@]}"; then fail "PATHS included $path. Restore its parts one by one."; fi
    may_replace "$path" || return 0
    choose "database:$service"
    size=$(size_of /dump)
    download /dump "$plan" "$size"
    mv "$plan/dump" "$plan/dumps/$service"
    # Docker creates a missing volume, but not the source of a bind mount.
    if [[ $2 == /* ]]; then mkdir -p "$path"; fi
    [[ -e $path ]] || return 0
    stage "$path"
    mkdir "$path.restoring/${path##*/}"
    chown --reference="$path" "$path.restoring/${path##*/}"
    chmod --reference="$path" "$path.restoring/${path##*/}"
}

fetch_node() {
    local path service volume
    choose files
    jq -r 'sort[]' <<< "$saved_paths" | while read -r path; do
        if is_within "$path" "${fetched[@]}"; then continue; fi
        fetch_path "$path"
        fetched+=("$path")
    done
    for_this_node "${DATABASES[@]}" | while read -r service volume _; do fetch_database "$service" "$volume"; done
}

# fetch COMMAND...: let the command fill a new plan, which is discarded if it fails.
fetch() {
    discard
    mkdir -p "$plan/dumps"
    touch "$plan/paths"
    trap discard EXIT
    "$@"
    trap - EXIT
    touch "$plan/complete"
}

discard() {
    local path
    rm -f "$plan/complete"
    if [[ -e $plan/paths ]]; then
        while read -r path; do rm -rf "$path.restoring"; done < "$plan/paths"
    fi
    rm -rf "$plan" "$work/fetched-state"
}

# A running container keeps the directory that it has mounted, even after a rename. Its successor gets the new one.
apply() {
    local paths path container service dump suffix tasks=() others=() services=()
    [[ -e $plan/complete ]] || fail "Nothing has been downloaded. Run: restore.sh fetch"
    mapfile -t paths < "$plan/paths"
    suffix=replaced-$(date +%Y%m%d-%H%M%S)
    # A lost connection must not leave a container writing to the old directory.
    trap '' HUP INT TERM PIPE
    rm "$plan/complete"
    mkdir -p "$work/unloaded"
    for dump in "$plan"/dumps/*; do mv "$dump" "$work/unloaded"; done
    for path in "${paths[@]}"; do
        if [[ -e $path ]]; then mv -T "$path" "$path.$suffix"; fi
        mv -T "$path.restoring/${path##*/}" "$path"
        rmdir "$path.restoring"
    done
    list_mounts | while IFS=$'\t' read -r container _ _ path; do
        if ! is_within "$path" "${paths[@]}" || matches "$container" "${tasks[@]}" "${others[@]}"; then continue; fi
        service=$(docker ps --filter "id=$container" --format '{{.Label "com.docker.swarm.service.name"}}')
        if [[ $service ]]; then tasks+=("$container") services+=("$service"); else others+=("$container"); fi
    done
    if ((${#tasks[@]})); then docker stop "${tasks[@]}" > /dev/null; fi
    if ((${#others[@]})); then docker restart "${others[@]}" > /dev/null; fi
    trap - HUP INT TERM PIPE

    for path in "${paths[@]}"; do
        say "Replaced $path."
        if [[ -e $path.$suffix ]] && ! rmdir "$path.$suffix" 2> /dev/null; then say "The old data is in $path.$suffix."; fi
    done
    rm -r "$plan"
    for service in "${services[@]}"; do wait_for_task "$service"; done
}

has_task() { [[ $(tasks_of "$1") ]]; }
wait_for_task() {
    has_task "$1" || say "Waiting for Swarm to start $1. If it does not, run: docker service update --force $1"
    wait_for has_task "$1" || fail "$1 has no task on this node. Start it here, then run: restore.sh load"
}

# in_database SERVICE ENGINE ACTION
in_database() { docker exec --interactive "$(tasks_of "$1")" sh -c "$(< "$here/$2.sh")" sh "$3"; }

load_database() {
    local service=$1 engine=$3 task firewall rule=(INPUT ! -i lo -p tcp -j REJECT --reject-with tcp-reset)
    [[ -e $work/unloaded/$service ]] || return 0
    wait_for_task "$service"
    wait_for in_database "$service" "$engine" ready < /dev/null
    # Only that volume was emptied. A server with its data elsewhere must not be overwritten.
    task=$(database_task "$service" "$2")
    # Keep clients away from a half-loaded database. The rule exists only in this container's network.
    firewall=(nsenter --net="$(docker inspect -f '{{.NetworkSettings.SandboxKey}}' "$task")" iptables -w)
    if [[ ${firewall[1]} == */default ]]; then
        say "$service uses the host's network, so its clients are not kept out."
        firewall=(true)
    fi
    "${firewall[@]}" -C "${rule[@]}" 2> /dev/null || "${firewall[@]}" -I "${rule[@]}"
    in_database "$service" "$engine" load < "$work/unloaded/$service" > /dev/null ||
        fail "The dump of $service did not load, and its task refuses clients. To try again, run: restore.sh load"
    rm "$work/unloaded/$service"
    "${firewall[@]}" -D "${rule[@]}"
    say "Loaded $service."
}

fetch_state() {
    local address
    choose state
    rm -rf "$work/fetched-state"
    restic restore --quiet --sparse "$snapshot" --target="$work/fetched-state" > /dev/null
    # A forced cluster keeps its old address. On another one, the next manager to join would cost it its quorum.
    address=$(sed 's/:[0-9]*$//; s/[][]//g' "$work/fetched-state/address")
    [[ $(ip -oneline address show to "$address") ]] || fail "Give this machine its old address, $address."
    touch "$work/fetched-state/complete"
}

apply_state() {
    local address
    [[ $membership == inactive ]] || fail "This node is in a swarm, whose state is never replaced."
    [[ -e $work/fetched-state/complete ]] || fail "Nothing has been downloaded. Run: restore.sh fetch-state"
    address=$(< "$work/fetched-state/address")
    # Without this file, Docker does not look for the other managers if it restarts before the cluster is forced.
    rm "$work"/fetched-state/{complete,swarm/docker-state.json}
    mv -T --backup=numbered "$work/fetched-state/swarm" "$data_root/swarm"
    docker swarm init --force-new-cluster --advertise-addr="$address" --listen-addr="0.0.0.0:${address##*:}" > /dev/null
    say "Restored the swarm state."
}

restore_path() {
    local saved
    may_replace "$1"
    choose files
    # A snapshot also has the parents of what was saved, but without their other contents.
    jq -r '.[]' <<< "$saved_paths" | mapfile -t saved
    is_within "$1" "${saved[@]}" || fail "$1 is not in that snapshot. Choose an older one with --before."
    fetch fetch_path "$1"
    apply
    say "The restore is complete."
}

restore_database() {
    local volume engine
    for_this_node "${DATABASES[@]}" | awk -v service="$1" '$1 == service' | read -r _ volume engine ||
        fail "DATABASES in backup.conf does not list $1 on $node."
    fetch fetch_database "$1" "$volume"
    [[ -e $plan/dumps/$1 ]] || exit 1
    apply
    load_database "$1" "$volume" "$engine"
}

plan=$work/plan overwrite='' before='' words=() fetched=("$here")
for argument; do
    case $argument in
    --overwrite) overwrite=yes ;;
    --before=?*) before=$(date +%s --date="${argument#*=}") ;;
    -h | --help) usage; exit ;;
    -* | "") usage >&2; exit 2 ;;
    *) words+=("$argument") ;;
    esac
done
set -- "${words[@]}"
open_node
case $#:${1:-} in
2:volume) restore_path "$(data_path "$2")" ;;
2:path) restore_path "$(realpath -m "$2")" ;;
2:database) restore_database "$2" ;;
1:fetch) fetch fetch_node ;;
1:fetch-state) fetch_state ;;
1:apply) apply ;;
1:apply-state) apply_state ;;
1:load) for_this_node "${DATABASES[@]}" | while read -ra fields; do load_database "${fields[@]}"; done ;;
1:discard) discard ;;
*) usage >&2; exit 2 ;;
esac
