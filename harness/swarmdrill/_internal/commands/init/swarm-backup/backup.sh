#!/bin/bash
# Back up a swarm's state, volumes, bind mounts and stack files to a restic repository.
# Docker is stopped on every node while the data is copied to this host.
#
# Usage: backup.sh [--nodes='NODE...'] [--allow=NAME]... [--accept-missing=HOSTNAME:PATH]... [--init | --resume]
#   --nodes           use these ssh destinations instead of NODES in backup.conf
#   --allow           override the refusal that gives this name
#   --accept-missing  accept that the paths that match this pattern have lost their data
#   --init            create the password file and the repository, and exit
#   --resume          bring the swarm back after a backup that was killed, and exit; every backup does this first

# shellcheck source-path=SCRIPTDIR
source "$(dirname "$(realpath "$0")")/common.sh"
source "$here/checks.sh"

create_repository() {
    [[ ${RESTIC_PASSWORD:-} != *$'\r'* ]] || fail "RESTIC_PASSWORD has a carriage return. Remove it."
    if [[ ${RESTIC_PASSWORD_FILE:-} && ! -e $RESTIC_PASSWORD_FILE ]]; then
        openssl rand -base64 32 > "$RESTIC_PASSWORD_FILE"
        say "Created $RESTIC_PASSWORD_FILE. Keep a copy away from this host: no backup can be read without it."
    fi
    restic init
}

# survey HOSTNAME: record what a node has, and list the paths to save.
survey() {
    local dir=$spool/nodes/$1 root
    mkdir -p "$dir" &&
        on "$1" api /info > "$dir/info.json" &&
        on "$1" api '/containers/json?all=1' > "$dir/containers.json" &&
        on "$1" hostname -I > "$dir/addresses" &&
        root=$(data_root "$1") &&
        list_volumes "$1" "$root" > "$dir/volumes.json" &&
        check_anonymous_volumes "$1" "$root" &&
        list_mounts "$1" "$root" | sort -u | select_paths "$1" "$root" > "$dir/mounted" &&
        drop_nested_paths < "$dir/mounted" > "$dir/paths" &&
        select_exclusions "$1" > "$dir/excluded"
}

# list_volumes HOSTNAME DATA_ROOT: print them as Docker's API does, with the options that it has forgotten.
list_volumes() {
    { on "$1" api /volumes && on "$1" list_volume_options "$2"; } | jq -s '(.[1:] | add) as $options | .[0]
        | .Volumes |= [.[]? | $options[.Name] as $own
            | if $own.MountDevice > "" then .Options = ($own | {type: .MountType, o: .MountOpts, device: .MountDevice})
              else . end]'
}

# list_writable HOSTNAME: print the names of the volumes and bind mounts that a container or service may write to.
list_writable() {
    jq -r '.[] | (.Mounts[]? | select(.RW) | .Name // .Source),
        (.Spec.TaskTemplate.ContainerSpec.Mounts[]? | select(.ReadOnly | not).Source // empty)
    ' "$spool/nodes/$1/containers.json" "$spool/services.json"
}

# list_mounts HOSTNAME DATA_ROOT: print the name and path of each named volume and bind mount, or only the name if the
# data is elsewhere. The directory of a volume with options holds only those. In a drill, a swarmdrill-share
# stands for an NFS volume.
list_mounts() {
    jq -r --arg root "$2" --slurpfile services "$spool/services.json" '.Volumes[]?
        | select(.Name | (test(env.ANONYMOUS) | not)
            or IN($services[][].Spec.TaskTemplate.ContainerSpec.Mounts[]?.Source))
        | if .Driver != "local" then [.Name]
          else [.Name, "\($root)/volumes/\(.Name)"],
              if .Options.type == "swarmdrill-share" then [.Name]
              elif .Options.o // "" | test("(^|,)r?bind(,|$)") then [.Name, .Options.device]
              elif .Options.device and .Options.type != "tmpfs" then [.Name]
              else empty end
          end | join("\t")' "$spool/nodes/$1/volumes.json" &&
        jq -r '.[] | select(.State == "running" or .Labels["com.docker.swarm.task.id"] == null)
            | (.Spec.TaskTemplate.ContainerSpec // .).Mounts[]? | select(.Type == "bind")
            | "\(.Source)\t\(.Source)"' "$spool/nodes/$1/containers.json" "$spool/services.json"
}

# select_paths HOSTNAME DATA_ROOT: read those lines, and print the real paths to save.
# Add the remote storage and writable system paths that are not in EXCLUDE to $spool/unsaved.
select_paths() {
    local name path paths=() skipped=() writable_names writable=''
    writable_names=$(list_writable "$1") || return
    while IFS=$'\t' read -r name path; do
        if matches "$name" "${EXCLUDE[@]}"; then
            say "$1: skipped $name: listed in EXCLUDE"
            skipped+=(${path:+"$path"})
        elif [[ $path ]]; then
            paths+=("$path")
            if grep -qFx -- "$name" <<< "$writable_names"; then writable+=$path$'\n'; fi
        else
            say "$1: skipped volume $name: remote storage or a device"
            echo "$name" >> "$spool/unsaved"
        fi
    done
    on "$1" real_paths "${skipped[@]}" > "$scratch/skipped-$1" || return
    on "$1" list_unsaved "$2" "$SYSTEM_PATHS" "$writable" "${paths[@]}" | while IFS= read -r path; do
        matches "$path" "${EXCLUDE[@]}" || echo "$path"
    done >> "$spool/unsaved" || return
    on "$1" list_links "${paths[@]}" > "$spool/nodes/$1/links" || return
    echo "$2/swarm"
    on "$1" resolve_paths "$2" "$SYSTEM_PATHS" "${paths[@]}"
}

# Print the writable bind mounts that are not in EXCLUDE, and have a template that no running task has filled in.
list_unknown_paths() {
    local path
    jq -r --slurpfile containers <(cat "$spool"/nodes/*/containers.json) '.[]
        | select(.ID | IN($containers[][] | select(.State == "running").Labels["com.docker.swarm.service.id"]) | not)
        | .Spec.TaskTemplate.ContainerSpec.Mounts[]? | select(.Type == "bind" and (.ReadOnly | not)).Source
        | select(contains("{{"))' "$spool/services.json" |
        while IFS= read -r path; do matches "$path" "${EXCLUDE[@]}" || echo "$path"; done
}

drop_nested_paths() {
    sed 's,$,/,' | sort | awk '!outer || index($0, outer) != 1 { outer = $0; sub(/\/$/, ""); print }'
}

# select_exclusions HOSTNAME: print the skipped paths that lie within a saved one, unless they hold a saved one themselves.
select_exclusions() {
    awk -v host="$1" 'NR == FNR { saved[$0 "/"]; next }
        { within = holds = 0; for (path in saved) { within += index($0 "/", path) == 1; holds += index(path, $0 "/") == 1 } }
        within && holds { print host ": " $0 " is saved after all, since other mounts overlap it." > "/dev/stderr" }
        within && !holds' "$spool/nodes/$1/mounted" "$scratch/skipped-$1"
}

copy_node() {
    local dir=$spool/nodes/$1
    { input=$dir/paths on "$1" pack "$(excluded "$1")" > "$dir/data.tar" ||
        { (($? == 3)) && echo "$1" >> "$spool/changed"; }; } &&
        tar -tf "$dir/data.tar" --wildcards '*/swarm/certificates/swarm-node.crt' > /dev/null
}

stop_swarm() {
    local longest active
    grace_periods "$pending/services.json" > "$scratch/grace"
    longest=$(awk '$2 > most[$3] { most[$3] = $2 } END { print most[1] + most[2] + most[3] }' "$scratch/grace")
    mapfile -t active < "$spool/plan/paused"
    each_node with_unlock_key begin_stop "${longest}s $MAX_DOWNTIME" "${active[@]}"
    pin_services
    say "Stopping the tasks, which may take $longest s."
    pause_nodes ''
    stop_in_phases
    say "Stopping Docker."
    input=$scratch/grace each_node on stop_docker
}

# list_killed_containers HOSTNAME: like list_killed, for the containers outside services, which Docker stops by itself.
list_killed_containers() {
    local ids
    ids=$(jq -r '.[] | select(.State == "running" and .Labels["com.docker.swarm.task.id"] == null).Id' \
        "$spool/nodes/$1/containers.json") || return
    # shellcheck disable=SC2086
    on "$1" read_containers "$(data_root "$1")" $ids | jq -r 'select(.State.ExitCode == 137) | .Name[1:] as $name
        | .MountPoints[]? | select(.RW) | "\($name) \(if .Name > "" then .Name else .Source end)"'
}

# Print the services and containers that had data mounted when they were killed, except those in MAY_BE_KILLED.
list_killed_services() {
    local service mount
    { each_node on list_killed && each_node list_killed_containers; } | while read -r service mount; do
        [[ ! $mount || $mount =~ $ANONYMOUS || $mount =~ $SYSTEM_PATHS ]] ||
            matches "$service" "${MAY_BE_KILLED[@]}" || echo "$service"
    done | sort -u
}

# forget SWARM_ID OPTION...: apply RETENTION to the backups of one swarm.
forget() { restic forget --quiet --tag="swarm-backup,$1" --group-by=tags "${@:2}" "${RETENTION[@]}"; }

back_up() {
    local swarm_id previous service status=0
    # `unlock` removes only the locks of dead processes. `snapshots` writes a lock, which tests the repository.
    { timeout --foreground 60 restic unlock && timeout --foreground 60 restic snapshots --latest=1; } > /dev/null ||
        fail "The repository $repository cannot be written to. Docker was not stopped."
    check_swarm
    swarm_id=$(on "$manager" api /swarm | jq -er .ID)
    forget "$swarm_id" --dry-run > /dev/null ||
        invalid RETENTION "must list options of \`restic forget\`, such as (--keep-daily=7 --keep-weekly=4)"
    previous=$(restic snapshots --no-lock --json --tag="swarm-backup,$swarm_id" | jq -r 'last.short_id // empty')
    # Swarm goes on watching an update for some seconds after its last task has started.
    matches update "${ALLOW[@]}" || retry 30 no_update_runs || true
    on "$manager" api /services > "$spool/services.json"
    { each_node survey && check_space; } || give_up
    list_unknown_paths >> "$spool/unsaved"
    sort -uo "$spool/unsaved" "$spool/unsaved"
    # tar names a stack file that is missing. That must not cost the backup of the data.
    tar -chf "$spool/stack-files.tar" --ignore-failed-read -C "$here/.." -- "${here##*/}" "${STACK_FILES[@]}"
    { find_manager && make_plan "$spool/plan" && check_plan; } || give_up
    # The nodes are paused in the saved state too, so a restore needs this list.
    active_nodes > "$spool/plan/paused"
    if matches one-shot "${ALLOW[@]}"; then touch "$spool/plan/rerun"; fi

    commit_plan "$spool/plan"
    stop_swarm
    list_killed_services > "$spool/killed"
    while read -r service; do
        say "$service was killed before it had stopped by itself, and may have lost data. Raise its stop_grace_period or"
        say "  --stop-timeout, let its start script use exec, make it handle its stop signal, or add it to MAY_BE_KILLED."
    done < "$spool/killed"
    say "Copying the data."
    each_node copy_node || fail "The data could not be copied, and no backup was made."
    resume || status=1
    for service in "${killed_to_move[@]}"; do
        matches "$service" "${MAY_BE_KILLED[@]}" || echo "$service" >> "$spool/killed"
    done

    take_inventory "$previous"
    (cd "$spool" && restic backup --quiet --tag="swarm-backup,$swarm_id" .)
    restic check --quiet
    say "Saved swarm $swarm_id in $repository."
    ((status == 0)) || fail "The backup is stored, but the swarm did not come back as it was. No backup was removed."
    [[ ! -s $spool/killed ]] || fail "A task with data was killed: $(xargs < "$spool/killed"). No backup was removed."
    [[ ! -s $spool/changed ]] || fail "Files changed during the copy on: $(xargs < "$spool/changed"). tar names them" \
        "above. Stop the program outside Docker that writes them, or add their mount to EXCLUDE. No backup was removed."
    [[ ! -s $spool/unsaved ]] || fail "This data was not saved: $(paste -sd' ' "$spool/unsaved")." \
        "It is on remote storage or a system path, or has a template and no running task. Change that, or add it to" \
        "EXCLUDE if it has another backup or needs none. No backup was removed."
    ! list_missing || fail "Data has gone missing, so no backup was removed. Once you have restored it, or if" \
        "that is intended, run the next backup with --accept-missing=HOSTNAME:PATH."
    forget "$swarm_id" --prune
}

mode=backup
for argument; do
    case $argument in
    --nodes=*) read -ra NODES <<< "${argument#*=}" ;;
    --allow=*) ALLOW+=("${argument#*=}") ;;
    --accept-missing=*) ACCEPT_MISSING+=("${argument#*=}") ;;
    --init | --resume) mode=${argument#--} ;;
    -h | --help) usage; exit ;;
    *) usage >&2; exit 2 ;;
    esac
done
check_settings
[[ $mode == resume ]] || check_backup_settings
if [[ $mode == init ]]; then create_repository; exit; fi

begin
[[ ! -e $half_restored ]] || exit 1
if [[ -d $pending ]]; then
    say "An earlier run did not bring the swarm back."
    find_nodes || true
    resume || [[ $mode == backup && ! -d $pending ]] || exit 1
fi
if [[ $mode == backup ]]; then back_up; fi
