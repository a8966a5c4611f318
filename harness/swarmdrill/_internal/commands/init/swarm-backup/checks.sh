# shellcheck shell=bash disable=SC2154
# The conditions in which backup.sh refuses to stop the swarm.

# refuse OVERRIDE SUBJECTS CAUSE ADVICE: fail if there are SUBJECTS, one on each line, unless OVERRIDE is allowed.
refuse() {
    if [[ ! $2 ]] || matches "$1" "${ALLOW[@]}"; then return 0; fi
    say "${2//$'\n'/, }: $3"
    say "  $4 To go on regardless, add --allow=$1."
    refusals+="${refusals:+; }$1: ${2//$'\n'/, }"
    return 1
}

# The last line repeats the refusals, for alerts and reports that show only that line.
refusals=''
give_up() { fail "Nothing was changed, and no backup was made${refusals:+ ($refusals)}."; }

check_swarm() {
    local members
    find_nodes || fail "Not every node answers over ssh."
    retry 30 all_nodes_ready || fail "The swarm has no leader, or a node is down. See \`docker node ls\`."
    members=$(jq -r '.[].Description.Hostname' <<< "$nodes" | sort | xargs)
    [[ $members == "$(printf '%s\n' "${!destination[@]}" | sort | xargs)" ]] ||
        fail "NODES must list exactly the swarm's nodes: $members"
}

# check_anonymous_volumes HOSTNAME DATA_ROOT: fail if stopping Docker would lose files in an anonymous volume.
check_anonymous_volumes() {
    local names name
    names=$(list_anonymous_data "$@" < "$spool/nodes/$1/containers.json") || return
    [[ $names ]] || return 0
    while read -r name; do
        say "$1: $name is an anonymous volume, whose files are lost when Docker stops."
        say "Mount a named volume there, or add '$name' to DISPOSABLE_VOLUMES in backup.conf."
    done <<< "$names"
    return 1
}

# list_anonymous_data HOSTNAME DATA_ROOT: read a node's containers, and print OWNER:PATH of each such volume with files.
list_anonymous_data() {
    local volumes volume name files
    volumes=$(jq -r '.[] | select(.State | IN("running", "paused"))
        | (.Labels["com.docker.swarm.service.name"] // .Names[0][1:]) as $owner
        | .Mounts[]? | select(.Name // "" | test(env.ANONYMOUS)) | "\(.Name) \($owner):\(.Destination)"
    ') || return
    while read -r volume name; do
        if [[ ! $volume ]] || matches "$name" "${DISPOSABLE_VOLUMES[@]}"; then continue; fi
        files=$(on "$1" find "$2/volumes/$volume/_data" -type f -print -quit) || return
        [[ ! $files ]] || echo "$name"
    done <<< "$volumes"
}

no_update_runs() {
    on "$manager" api /services |
        jq -e 'any(.UpdateStatus.State | IN("updating", "rollback_started")) | not' > /dev/null
}

check_updates() {
    local found
    found=$(jq -r '.[] | select(.UpdateStatus.State | IN("updating", "paused", "rollback_started", "rollback_paused"))
        | .Spec.Name' "$spool/plan/services.json") || return
    refuse update "$found" "an update is paused or running, so every task would come back in the new version." \
        "Let it finish, deploy a working version, or run \`docker service rollback\`."
}

check_paused_nodes() {
    local found
    found=$(jq -r '.[] | select(.Spec.Availability == "pause").Description.Hostname' <<< "$nodes") || return
    refuse paused-node "$found" "a paused node would not start its tasks again." \
        "Run \`docker node update --availability=active\` on it."
}

# A container joins a swarm network through a task, which a drained node does not accept.
check_drained_nodes() {
    local found host
    found=$(jq -r '.[] | select(.Spec.Availability == "drain").Description.Hostname' <<< "$nodes" |
        while read -r host; do
            # The ID of a swarm network has 25 characters, and that of a local one 64.
            jq -r --arg host "$host" '.[] | select(.State == "running" and .Labels["com.docker.swarm.task.id"] == null)
                | select(any(.NetworkSettings.Networks[]?; .NetworkID | length == 25))
                | "\(.Names[0][1:]) on \($host)"' "$spool/nodes/$host/containers.json" || exit
        done) || return
    refuse drained-node "$found" "a container on an overlay network cannot start again on a drained node." \
        "Stop the container, or make the node active."
}

check_one_shot_tasks() {
    local found
    found=$(on "$manager" api /tasks | jq -r --slurpfile services "$spool/plan/services.json" '.[]
        | select(.Status.State | IN("assigned", "accepted", "preparing", "ready", "starting", "running"))
        | select(.DesiredState | IN("shutdown", "remove") | not)
        | .ServiceID as $id | $services[0][] | select(.ID == $id).Spec
        | select(.Mode.ReplicatedJob or .Mode.GlobalJob or .TaskTemplate.RestartPolicy.Condition == "none").Name
    ' | sort -u) || return
    refuse one-shot "$found" "a running job or one-shot task would be cut short, and could run twice." \
        "Wait until it has finished."
}

check_auto_removal() {
    local found
    found=$(each_node on list_auto_removed) || return
    refuse auto-remove "$found" "a container that was run with --rm is deleted when Docker stops." \
        "Wait until it has finished, or stop it."
}

measure_node() { input=$spool/nodes/$1/paths on "$1" packed_bytes "$(excluded "$1")"; }

check_space() {
    local needed free
    # A tenth is added for what the services write until they have stopped.
    needed=$(each_node measure_node | awk '{ sum += $1 } END { printf "%d", sum * 1.1 / 2^20 + 1 }') || return
    free=$(df -m --output=avail "$spool" | tail -n 1) || return
    ((needed <= free)) || refuse low-space "$WORK_DIR" "the copy needs $needed MiB, but only $((free)) MiB are free." \
        "Free some space, or change WORK_DIR or EXCLUDE."
}

# Name every obstacle to the spool's plan, not only the first.
check_plan() {
    local check status=0
    for check in check_updates check_paused_nodes check_drained_nodes check_one_shot_tasks check_auto_removal; do
        "$check" || status=1
    done
    return "$status"
}
