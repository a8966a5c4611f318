# shellcheck shell=bash disable=SC2034,SC2154
# Record how the swarm runs, so that it can be brought back. A plan is a directory with these files:
#   managers, unlock-key   the managers' host names, and their key
#   services.json, tasks   the services, and their running tasks as plan_tasks prints them
#   pinned                 the services that get temporary constraints
#   paused                 the IDs of the nodes to make active again
#   rerun                  exists if one-shot tasks may run again
#   gone, displaced        the nodes that a restore does without, and the tasks that ran there
# Earlier versions wrote only managers, unlock-key, tasks and pinned.

IS_DATA='def is_data: (.Type == "volume" and .Source)
    or (.Type == "bind" and (.ReadOnly or (.Source | test(env.SYSTEM_PATHS)) | not));'

# make_plan DIRECTORY: needs `manager` and `nodes`.
make_plan() {
    mkdir -p "$1" &&
        on "$manager" api /swarm/unlockkey | jq -r .UnlockKey > "$1/unlock-key" &&
        jq -r '.[] | select(.ManagerStatus).Description.Hostname' <<< "$nodes" > "$1/managers" &&
        on "$manager" api /services > "$1/services.json" &&
        plan_tasks "$1" > "$1/tasks" &&
        plan_pins "$1" > "$1/pinned"
}

# list_tasks HOSTNAME: print SERVICE.SLOT, HOSTNAME, container ID and readiness of each task that runs on a node.
list_tasks() {
    on "$1" api /containers/json | jq -r --unbuffered --arg host "$1" '.[]
        | (.Labels["com.docker.swarm.task.name"] // empty | sub("\\.[^.]+$"; "")) as $task
        | "\($task) \($host) \(.Id) \(.Status | test("starting|unhealthy") | not)"'
}

# plan_tasks PLAN: print each running task's SERVICE.SLOT, node (`anywhere` if it has no data there), restart condition
# and restart delay in seconds. Jobs are left alone: any update would run them again.
plan_tasks() {
    each_node list_tasks | jq -Rr --slurpfile services "$1/services.json" "$IS_DATA"'
        split(" ") as [$task, $host, $container, $is_ready] | $services[0][].Spec
        | select(.Name == ($task | sub("\\.[^.]+$"; "")) and (.Mode.Replicated or .Mode.Global))
        | any(.TaskTemplate.ContainerSpec.Mounts[]?; is_data) as $has_data
        | .TaskTemplate.RestartPolicy | (.Condition // "any") as $condition
        | select($is_ready == "true" or $has_data or $condition != "any" or .MaxAttempts > 0)
        | "\($task) \(if $has_data then $host else "anywhere" end) \($condition) \((.Delay // 0) / 1e9 | floor)"
    ' | sort
}

# homes PLAN SERVICE: print the nodes on which the tasks of a service keep data.
homes() {
    awk -v service="$2" '{ sub(/\.[^.]+$/, "", $1) } $1 == service && $2 != "anywhere" { print $2 }' "$1/tasks"
}

# plan_pins PLAN: print the replicated services that Swarm could restart on a node that has none of their data.
plan_pins() {
    local service candidates own
    jq -r --slurpfile nodes <(echo "$nodes") '
        # A constraint that is not understood here counts as met.
        def meets($constraint): [$constraint | splits("[=!]=") | sub("^ +"; "") | sub(" +$"; "")] as [$key, $value]
            | {"node.id": .ID, "node.hostname": .Description.Hostname, "node.role": .Spec.Role}
                + (.Spec.Labels // {} | with_entries(.key |= "node.labels." + .))
                + (.Description.Engine.Labels // {} | with_entries(.key |= "engine.labels." + .))
            | if $key | test("^node\\.(id|hostname|role)$|^(node|engine)\\.labels\\.")
              then ((.[$key] // "" | ascii_downcase) == ($value | ascii_downcase)) == ($constraint | contains("=="))
              else true end;
        .[].Spec | select(.Mode.Replicated)
        | (.TaskTemplate.Placement.Constraints // []) as $constraints
        | [$nodes[0][] | select(.Spec.Availability == "active" and ([meets($constraints[])] | all))] as $candidates
        # Constraints that an earlier run left behind are renewed, and then removed.
        | [.Name, if .Labels[env.PINS] then "anywhere" else $candidates[].Description.Hostname end] | join(" ")
    ' "$1/services.json" | while read -r service candidates; do
        own=$(homes "$1" "$service")
        if [[ $own && $candidates ]] && grep -qvFx "$own" <<< "${candidates// /$'\n'}"; then echo "$service"; fi
    done
}

# commit_plan PLAN: make it the pending one. From here on, any exit brings the swarm back.
commit_plan() {
    cp -r "$1" "$scratch/next"
    sync -f "$scratch/next"
    drop_plan
    must_resume=yes
    mv "$scratch/next" "$pending"
}

# The plan is renamed, so that an interruption cannot leave half of it.
drop_plan() {
    rm -rf "$scratch/dropped"
    [[ ! -e $pending ]] || mv "$pending" "$scratch/dropped"
}

# planned FILE: print a file of the pending plan, if it has one.
planned() { [[ ! -e $pending/$1 ]] || cat "$pending/$1"; }
