# shellcheck shell=bash disable=SC2034,SC2154
# Stop the swarm's tasks, and bring them back as the pending plan describes.
#
# Stopping Docker kills tasks after 10 s, whatever their stop_grace_period (moby/moby#36955), so they are stopped first.
# Every node is paused meanwhile. That changes no service, moves no task, and leaves replacements nowhere to start.

# The service label that lists the constraints with which the backup keeps a service on its nodes.
export PINS=swarm-backup.pins
# shellcheck disable=SC2016
UNPIN='(.Labels[env.PINS] // "" | split(",")) as $pins | del(.Labels[env.PINS])
    | .TaskTemplate.Placement.Constraints |= (. // []) - $pins'
# The services of the tasks that move_task had to kill.
killed_to_move=()

all_nodes_ready() {
    find_manager && jq -e --arg gone "$(planned gone)" '
        map(select(.Description.Hostname | IN($gone | split("\n")[]) | not))
        | all(.Status.State == "ready" and .ManagerStatus.Reachability != "unreachable")' <<< "$nodes" > /dev/null
}

# save_rollback_version NAME SERVICE_JSON: Swarm keeps one earlier version of a service, which any update replaces.
# One that differs only in its replicas, or by these scripts' own updates, must not displace the saved one.
save_rollback_version() {
    local previous file=$WORK_DIR/rollback-versions/$1.json
    previous=$(jq "def unpinned: $UNPIN;"'
        def version: unpinned | del(.TaskTemplate.ForceUpdate, .Mode.Replicated.Replicas)
            | (.TaskTemplate.ContainerSpec.Mounts, .TaskTemplate.Placement.Constraints) |= (. // [] | sort)
            | [paths(scalars) as $path | [$path, getpath($path)]] | sort;
        select(.PreviousSpec and (.PreviousSpec | version) != (.Spec | version)).PreviousSpec | unpinned
    ' <<< "$2") || return 1
    [[ $previous ]] || return 0
    { mkdir -p "${file%/*}" && echo "$previous" > "$file" && sync "$file"; } || return 1
    say "$1 needs an update, which replaces its rollback version. That is saved in $file."
    say "  To roll back to it, copy the file to a manager, and run there:"
    say "  curl --unix-socket /run/docker.sock -H Content-Type:application/json -d @$1.json" \
        "\"http://localhost/services/$1/update?version=\$(docker service inspect -f '{{.Version.Index}}' $1)\""
}

# update_service NAME FILTER: edit a service's specification with jq. `docker service update` would also reorder its
# mounts, which replaces its tasks.
update_service() {
    local service
    service=$(on "$manager" api "/services/$1") && save_rollback_version "$1" "$service" &&
        jq ".Spec | $2" <<< "$service" > "$pending/spec" &&
        input=$pending/spec on "$manager" api "/services/$1/update?version=$(jq .Version.Index <<< "$service")" \
            -H 'Content-Type: application/json' --data-binary @- > /dev/null
}

# Bar each pinned service from the nodes on which it has no task. A constraint that the tasks meet restarts none.
pin_services() {
    local service pins
    while read -r service; do
        pins=$(printf '%s\n' "${!destination[@]}" | awk -v homes=" $(homes "$pending" "$service" | xargs) " \
            '!index(homes, " " $0 " ") { print "node.hostname!=" $0 }')
        # shellcheck disable=SC2016
        pins=$pins retry 30 update_service "$service" "$UNPIN"'
            | ((env.pins | split("\n")) - .TaskTemplate.Placement.Constraints) as $new
            | .Labels[env.PINS] = ($new | join(",")) | .TaskTemplate.Placement.Constraints += $new' || return 1
    done < "$pending/pinned"
}

# active_nodes [EXCEPT_HOSTNAME]: print the IDs of the nodes that accept tasks.
active_nodes() {
    jq -r --arg except "${1:-}" '.[] | select(.Spec.Availability == "active" and .Description.Hostname != $except).ID' \
        <<< "$nodes"
}

# pause_nodes [EXCEPT_HOSTNAME]: each node is recorded before it is paused.
pause_nodes() {
    active_nodes "${1:-}" >> "$pending/paused" && sync -f "$pending" &&
        input=$pending/paused retry 30 on "$manager" change_availability active pause
}

unpause_nodes() {
    [[ -e $pending/paused ]] || return 0
    input=$pending/paused retry 30 on "$manager" change_availability pause active && rm "$pending/paused"
}

# grace_periods SERVICES_JSON...: print each service's name, its stop_grace_period in seconds, and the phase in which it
# stops. A client may need its server to finish, so that is 1 without data, 2 with data, and 3 for those in STOP_LAST.
grace_periods() {
    local service seconds phase
    jq -r "$IS_DATA"'.[].Spec | .Name as $name | .TaskTemplate.ContainerSpec
        | "\($name) \((.StopGracePeriod // 1e10) / 1e9 | ceil) \(if any(.Mounts[]?; is_data) then 2 else 1 end)"
    ' "$@" | while read -r service seconds phase; do
        if matches "$service" "${STOP_LAST[@]}"; then phase=3; fi
        echo "$service $seconds $phase"
    done
}

# Each phase ends on all nodes before the next one begins on any.
stop_in_phases() {
    local phase status=0
    for phase in 1 2 3; do
        input=$scratch/grace each_node on stop_tasks "$phase" || status=1
    done
    return "$status"
}

# scheduled SERVICE.SLOT: print a task's desired state and its node, if it has one. Print nothing if Swarm has given up.
scheduled() {
    on "$manager" docker service ps "${1%.*}" -f desired-state=running -f desired-state=ready \
        --format '{{.Name}} {{.DesiredState}} {{.Node}}' | awk -v task="$1" '$1 == task && !seen++ { print $2, $3 }'
}

# service_is SERVICE FILTER: test its specification with jq. $planned is the one in the plan.
service_is() {
    on "$manager" api "/services/$1" | jq -e --slurpfile all <(planned services.json) \
        '.ID as $id | [$all[][] | select(.ID == $id).Spec][0] as $planned | .Spec | '"$2" > /dev/null
}

# Replicas that do not know their slot may take each other's places.
has_only_swapped() {
    local hosts
    hosts=$(awk -v service="$1" '{ sub(/\.[^.]+$/, "", $1) } $1 == service { print $2 }' <<< "$running" | sort)
    [[ $hosts == "$(homes "$pending" "$1" | sort)" ]] && service_is "$1" 'tojson | contains(".Task.") | not'
}

# move_task SERVICE.SLOT HOME: replace a task while HOME is the only node that accepts new ones.
move_task() {
    local task host container grace
    say "Moving $1 back to $2."
    read -r _ grace _ < <(on "$manager" api "/services/${1%.*}" | jq -s . | grace_periods -) || return 1
    unpause_nodes && find_manager && pause_nodes "$2" || return 1
    # Stop the task. If a limit of one task per node keeps it from HOME, also stop the one that took its place.
    while read -r task host container _; do
        [[ ${task%.*} == "${1%.*}" && $(scheduled "$1") != *" $2" ]] || continue
        ! grep -q "^$task $host " "$pending/tasks" || continue
        # The restart condition on-failure needs a task that was killed.
        if grep -q "^$1 $2 any " "$pending/tasks"; then on "$host" stop_container "$container" "$grace" > /dev/null
        else on "$host" docker kill "$container" > /dev/null && killed_to_move+=("${1%.*}")
        fi
        sleep 3
    done < <(awk -v task="$1" '$1 == task' <<< "$running"; awk -v home="$2" '$2 == home' <<< "$running")
    unpause_nodes
}

# check_task SERVICE.SLOT HOME DELAY: succeed if a task is back. Help it if Swarm leaves it stopped or has misplaced it.
check_task() {
    local service=${1%.*} host is_ready state next_host next
    read -r _ host _ is_ready < <(awk -v task="$1" '$1 == task' <<< "$running")
    if [[ $host ]]; then
        if [[ $2 == anywhere || $2 == "$host" ]] || has_only_swapped "$service"; then
            [[ $is_ready == true ]]
            return $?
        fi
        # If the service was redeployed since, the plan may no longer say where its data is.
        # shellcheck disable=SC2016
        [[ ! $moved ]] && service_is "$service" '.Labels[env.PINS] or . == $planned' &&
            move_task "$1" "$2" && moved=yes
        return 1
    fi
    next=$(scheduled "$1") || return 1
    read -r state next_host <<< "$next"
    if [[ ! $state && $forced != *" $service "* ]] &&
        service_is "$service" '.TaskTemplate.RestartPolicy | (.Condition // "any") != "any" or .MaxAttempts > 0'; then
        say "Restarting $service."
        update_service "$service" '.TaskTemplate.ForceUpdate += 1' && forced+="$service "
    fi
    if [[ $state && ! $next_host ]] && grep -qsFx "$1" "$pending/displaced"; then
        notes+=("$1 has no node left to run on.")
    elif (($3 >= 60)) && [[ $state == Ready && $next_host && ($2 == anywhere || $2 == "$next_host") ]]; then
        notes+=("$1 starts on $next_host after its restart delay of $3 s.")
    else return 1
    fi
}

# Wait until the planned tasks have been back for 10 s. Set `late` to those that are not.
restart_tasks() {
    local end=$((SECONDS + START_SECONDS)) since='' forced=' ' notes=() running moved task home condition delay
    late=()
    while [[ -s $pending/tasks ]]; do
        running=$(each_node list_tasks) late=() notes=() moved=''
        while read -r task home condition delay; do
            if [[ $condition == none && ! -e $pending/rerun ]]; then
                notes+=("The one-shot task $task was not rerun. To run it: docker service update --force ${task%.*}")
            else check_task "$task" "$home" "$delay" || late+=("$task")
            fi
        done < "$pending/tasks"
        if ((${#late[@]})); then since=''; else since=${since:-$SECONDS}; fi
        sleep 2
        ((SECONDS < end && SECONDS < ${since:-$end} + 10)) || break
    done
    ((${#notes[@]} == 0)) || printf '%s\n' "${notes[@]}" >&2
}

# A worker that starts before the managers listen is cut off from the overlay networks until it retries, after 60 s.
start_manager() { ! grep -Fxq "$1" "$pending/managers" || with_unlock_key "$1" start_docker; }
await_manager() { ! grep -Fxq "$1" "$pending/managers" || with_unlock_key "$1" await_overlay; }
start_worker() { grep -Fxq "$1" "$pending/managers" || on "$1" start_docker; }

# Start Docker everywhere, and bring back the services. `pending` stays unless every node came back.
resume() {
    local service status=0
    must_resume=yes
    say "Starting Docker."
    each_node start_manager || status=1
    each_node await_manager || true
    each_node start_worker || status=1
    if ! retry 90 all_nodes_ready; then
        say "Not every node is ready. If one stays Down although its Docker runs, restart Docker there."
        status=1
    fi
    if ! { find_manager && unpause_nodes; }; then
        say "The swarm has no leader, and its nodes may be paused. Repair it, then run $here/backup.sh --resume."
        must_resume=''
        return 1
    fi
    restart_tasks
    unpause_nodes || status=1
    each_node on start_units || late+=("(systemd units)")
    each_node on start_standalone || late+=("(containers outside services)")
    while read -r service; do
        # A service that is not back stays pinned, so that it cannot start on a node without its data.
        [[ " ${late[*]%.*} " == *" $service "* ]] || retry 30 update_service "$service" "$UNPIN" || late+=("$service")
    done < "$pending/pinned"
    ((status)) || each_node on cancel_deadline || status=1
    ((status)) || drop_plan
    must_resume=''
    ((${#late[@]} == 0)) || { say "Not back as before: ${late[*]}"; status=1; }
    return "$status"
}
