# shellcheck shell=bash disable=SC2153,SC2154
# Find what to save as files, and name the data that would be missing, torn or impossible to restore.
shopt -s lastpipe

EXCLUDE_ADVICE="EXCLUDE is only for data that is disposable or has another backup."

# gap MESSAGE...: the backup goes on, and fails in the end.
gap() {
    [[ ${gaps[*]} == *"$*"* ]] || say "$@"
    gaps+=("$*")
}

# Set `paths` to what is saved as files, and `dumped` to the directories of the listed databases.
# Docker's own directories are saved if PATHS has them, but cover nothing. `extras` has restic's arguments for them.
find_paths() {
    local service name path
    paths=() dumped=() extras=()
    for_this_node "${DATABASES[@]}" | while read -r service name _; do
        path=$(data_path "$name")
        dumped+=("$path")
        if [[ ! $(tasks_of "$service") && ! -e $work/unloaded/$service ]] && has_data "$path"; then
            say "Saving the files of $service instead of a dump."
            paths+=("$path")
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
            continue
        fi
        if belongs_to_docker "$(realpath "$path")"; then
            note "$path is Docker's own, and only named volumes are restored from it. Take it out of PATHS."
            extras+=("$(realpath "$path")")
            continue
        fi
        paths+=("$(realpath "$path")")
        [[ ${paths[-1]} == "$(realpath --no-symlinks "$path")" ]] ||
            say "Warning: $path is saved as ${paths[-1]}. On a new machine, create the symbolic link yourself."
    done
    ((${#extras[@]})) || return 0
    for path in "${dumped[@]}"; do
        is_within "$path" "${paths[@]}" || extras+=("--exclude=$path")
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

# advise_on_mount PATH: print how to cover a bind mount that is not saved.
advise_on_mount() {
    if is_host_wide "$1"; then
        echo "It holds Docker's own files, so add it to EXCLUDE, and list only your directories below it in PATHS."
    else
        echo "Add its path to PATHS. $EXCLUDE_ADVICE"
    fi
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
    local state service writable name path saved
    list_mounts | while IFS=$'\t' read -r _ state service writable name path _; do
        if [[ $writable == false || -S $path ]] || is_within "$path" "${dumped[@]}" || belongs_to_docker "$path"; then continue; fi
        if [[ $state == running ]] && ! is_host_wide "$path"; then
            for saved in "${paths[@]}"; do
                if is_within "$saved" "$path"; then check_live_files "$name" "$saved"; fi
            done
            if is_within "${path%/*}" "${paths[@]}"; then check_live_files "$name" "$path"; fi
        fi
        if is_within "$path" "${paths[@]}" || matches "$name" "${EXCLUDE[@]}"; then continue; fi
        if [[ $name =~ $ANONYMOUS ]]; then
            [[ $state == running && $service != - && $(find_servers "$path") ]] || continue
            gap "$service keeps a database in the anonymous volume $name, which is not saved, and which its next task" \
                "will not get. Dump it now, and move it to a named volume."
        elif [[ $state != running && $service == - ]]; then
            say "Warning: $name, which a stopped container mounts, is not saved."
        elif [[ $path == remote ]]; then
            gap "$name is a remote volume or a device, and was not saved. Back it up where it is stored. $EXCLUDE_ADVICE"
        elif [[ -e $path || $state == running ]]; then
            gap "$name is writable, and was not saved. $(advise_on_mount "$path")"
        fi
    done
}

# check_live_files NAME DIRECTORY: a running container writes to this directory, which was copied file by file.
check_live_files() {
    local file
    if matches "$1" "${ACCEPT_LIVE_COPY[@]}"; then return 0; fi
    if [[ $(find_servers "$2") ]]; then
        gap "$1 holds a running database server. Its files were saved, but may be inconsistent." \
            "List PostgreSQL, MariaDB and MySQL in DATABASES. Dump any other server yourself, into one of PATHS," \
            "and add $1 to ACCEPT_LIVE_COPY."
    fi
    find_sqlite "$2" | while read -r file; do
        note "$file is a SQLite database, and was copied while in use. The copy may be inconsistent." \
            "Have the application write one with .backup, and add $1 to ACCEPT_LIVE_COPY."
    done
}

# A service at 0 replicas has no container on any node, so only a manager knows its bind mounts.
check_stopped_services() {
    local entry service path listed=() gaps=()
    for entry in "${PATHS[@]}"; do
        read -r _ path <<< "$entry"
        listed+=("${path%/}")
    done
    for entry in "${DATABASES[@]}"; do
        read -r _ _ path _ <<< "$entry"
        listed+=("${path%/}")
    done
    docker_api 'services?status=true' | jq -r '
        .[] | select(.ServiceStatus.RunningTasks == 0) | .Spec | .Name as $service
        | .TaskTemplate.ContainerSpec.Mounts[]? | select(.Type == "bind" and (.ReadOnly | not)) | "\($service) \(.Source)"' |
        while read -r service path; do
            if [[ -S $path ]] || is_within "$path" "${listed[@]}" || matches "$path" "${EXCLUDE[@]}"; then continue; fi
            if belongs_to_docker "$(realpath -m "$path")"; then continue; fi
            gap "The stopped service $service mounts $path, which no node saves. $(advise_on_mount "$path")"
        done
    ((${#gaps[@]} == 0))
}
