# shellcheck shell=bash disable=SC2153,SC2154
# Find what to save as files, and name the data that would be missing, torn or impossible to restore.
shopt -s lastpipe

EXCLUDE_ADVICE="EXCLUDE is only for data that is disposable or has another backup."
MOUNT_ADVICE="Add it to PATHS, or if it holds Docker's own files, only your directories below it. $EXCLUDE_ADVICE"

# gap MESSAGE...: the backup goes on, and fails in the end.
gap() {
    [[ ${gaps[*]} == *"$*"* ]] || say "$@"
    gaps+=("$*")
}

# Set `paths` to what is saved as files.
find_paths() {
    local service name path
    paths=()
    for service in "${databases[@]}"; do
        if [[ ! $(tasks_of "$service") && ! -e $work/unloaded/$service ]] && has_data "${path_of[$service]}"; then
            say "Saving the files of $service instead of a dump."
            paths+=("${path_of[$service]}")
        fi
    done
    list_volumes | jq -r 'to_entries[] | "\(.key) \(.value)"' | while read -r name path; do
        if [[ $name =~ $ANONYMOUS || $path == tmpfs ]] || matches "$name" "${EXCLUDE[@]}"; then continue; fi
        if [[ $path != /* || ! -e $path ]]; then
            say "Warning: the volume $name is not saved, because it has no directory on this node."
            continue
        fi
        path=$(realpath "$path")
        is_within "$path" "${dumped[@]}" || paths+=("$path")
    done
    for_this_node "${PATHS[@]}" | while read -r path; do
        if [[ $path != /* || ! -e $path ]]; then
            gap "$path in PATHS was not saved: it is not an existing, absolute path."
        elif belongs_to_docker "$(realpath "$path")"; then
            gap "$path is Docker's own, and was not saved. Take it out of PATHS: named volumes are saved anyway."
        else
            paths+=("$(realpath "$path")")
        fi
    done
}

# Print the shares that hold data to save, and are not mounted. Each would pass for an empty directory.
list_unmounted_shares() {
    local name path share
    [[ $(list_shares) ]] || return 0
    {
        for_this_node "${PATHS[@]}"
        list_volumes | jq -r 'to_entries[] | "\(.key) \(.value)"' | while read -r name path; do
            [[ $path != /* ]] || matches "$name" "${EXCLUDE[@]}" || echo "$path"
        done
    } | while read -r path; do find_share "$path"; done | sort -u | while read -r share; do
        mountpoint -q "$share" || echo "$share"
    done
}

check_restorable() {
    local path
    for path in "${paths[@]}" "${dumped[@]}"; do
        has_mounts "$path" || continue
        gap "restore.sh could not replace $path, which is or holds a mount point. Keep the data in directories below it."
    done
    for path in "${dumped[@]}"; do
        is_within "${path%/*}" "${paths[@]}" || continue
        gap "$path holds a database, so no directory above it may be saved. In PATHS, list the directories beside it."
    done
}

check_mounts() {
    local state service writable name path target
    list_mounts | while IFS=$'\t' read -r _ state service writable name path target; do
        if [[ $writable == false || -S $path ]] || is_within "$path" "${dumped[@]}" || belongs_to_docker "$path"; then continue; fi
        if is_within "$path" "${paths[@]}" || matches "$name" "${EXCLUDE[@]}"; then continue; fi
        if [[ $name =~ $ANONYMOUS ]]; then
            [[ $service == - ]] || name=$service:$target
            if [[ $state != running ]] || ! has_data "$path" || matches "$name" "${EXCLUDE[@]}"; then continue; fi
            gap "$name is an anonymous volume with files, and was not saved. A new container will not get them either," \
                "so dump or copy them from $path now, and use a named volume. $EXCLUDE_ADVICE"
        elif [[ $state != running && $service == - ]]; then
            say "Warning: $name, which a stopped container mounts, is not saved."
        elif [[ $path == remote ]]; then
            gap "$name is a remote volume or a device, and was not saved. Back it up where it is stored. $EXCLUDE_ADVICE"
        elif [[ -e $path || $state == running ]]; then
            gap "$name is writable, and was not saved. $MOUNT_ADVICE"
        fi
    done
}

# check_writers MOUNTS: those from before the copy count too, because a container may have ended while it was made.
check_writers() {
    local state writable name path saved
    { echo "$1"; list_mounts; } | cut -f2,4-6 | sort -u | while IFS=$'\t' read -r state writable name path; do
        [[ $state == running && $writable == true && ! -S $path ]] || continue
        if is_within "$path" "${dumped[@]}" || belongs_to_docker "$path" || is_host_wide "$path"; then continue; fi
        for saved in "${paths[@]}"; do
            if is_within "$saved" "$path"; then check_live_files "$name" "$saved"; fi
        done
        if is_within "${path%/*}" "${paths[@]}"; then check_live_files "$name" "$path"; fi
    done
    # A container on any node may be writing to a share.
    for_this_node "${PATHS[@]}" | while read -r path; do
        if is_remote "$path"; then check_live_files "$path" "$path"; fi
    done
}

# find_redis DIRECTORY: Redis and its forks may have saved no file yet, but they work in their data directory.
find_redis() {
    local process
    { grep -lsxE '(redis|valkey|keydb)-server' /proc/[0-9]*/comm || true; } | while read -r process; do
        find_live "$1" -type d -samefile "${process%/*}/cwd/." -print
    done
}

# find_sqlite DIRECTORY: such a file can have any name, but it consists of whole pages.
find_sqlite() {
    local file header
    find_live "$1" -type f -printf '%s %p\n' | awk '$1 > 0 && $1 % 512 == 0' | while read -r _ file; do
        if read -r -d '' -n 16 header 2> /dev/null < "$file" && [[ $header == 'SQLite format 3' ]]; then echo "$file"; fi
    done
}

# check_live_files NAME DIRECTORY: a running container writes to this directory, which was copied file by file.
check_live_files() {
    local file advice="Dump it yourself, into one of PATHS, and add $1 to ACCEPT_LIVE_COPY."
    if matches "$1" "${ACCEPT_LIVE_COPY[@]}"; then return 0; fi
    { find_servers "$2"; find_redis "$2"; } | while read -r file; do
        is_within "$file" "${ACCEPT_LIVE_COPY[@]}" ||
            gap "$1 holds a running database server. Its files were saved, but may be inconsistent or lack recent writes." \
                "If it is PostgreSQL, MariaDB or MySQL, list it in DATABASES. Otherwise: $advice"
    done
    find_sqlite "$2" | while read -r file; do
        is_within "$file" "${ACCEPT_LIVE_COPY[@]}" ||
            gap "$file is a SQLite database, and was copied while in use. The copy may be corrupt. $advice"
    done
}

# Only a manager knows the constraints, and the bind mounts of a service that has no container on any node.
check_service_mounts() {
    local service placement running name source path listed=()
    printf '%s\n' "${PATHS[@]}" | while read -r _ path; do listed+=(${path:+"$path"}); done
    printf '%s\n' "${DATABASES[@]}" | while read -r _ _ path _; do listed+=(${path:+"$path"}); done
    list_service_mounts | while IFS=$'\t' read -r service placement _ running name source; do
        path=$(volume_path "$source")
        if [[ -S $path ]] || belongs_to_docker "$path"; then continue; fi
        if ! is_within "$source" "${listed[@]}"; then
            if matches "$name" "${EXCLUDE[@]}"; then continue; fi
            [[ $name != /* || $running != - ]] ||
                gap "The stopped service $service mounts $name, which no node saves. $MOUNT_ADVICE"
        fi
        if [[ $placement != unpinned* ]] || is_remote "$path" || matches "$name" "${ACCEPT_UNPINNED[@]}"; then continue; fi
        gap "$service is not pinned, so Swarm can start it without its data in $name. Give it one replica, and a constraint" \
            "that only the node with that data meets, or add $name to ACCEPT_UNPINNED. $EXCLUDE_ADVICE"
    done
}
