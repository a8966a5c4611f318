#!/bin/bash
# Take the whole swarm back to a backup: its state, volumes and bind mounts, on every node.
# A replacement machine needs Docker, and the host name and address of the one that it replaces.
#
# Usage: restore.sh [--nodes='NODE...'] [--yes] [OPTION...] [--list | SNAPSHOT]
#   --nodes                use these ssh destinations instead of NODES in backup.conf
#   --yes                  do not ask for confirmation
#   --without=HOSTNAME     go on without a node that is gone for good, and without its data; repeatable
#   --ignore-new-nodes     go on although the swarm has members that the backup lacks; they are not touched
#   --replace-other-swarm  restore even onto nodes that belong to another swarm
#   --list                 list the backups, and exit; by default, the latest is restored

# shellcheck source-path=SCRIPTDIR
source "$(dirname "$(realpath "$0")")/common.sh"
source "$here/checks.sh"

stamp=$(date +%Y%m%dT%H%M%S)

# Download the backup. restic checks every block against its hash, and needs no write access without a lock.
fetch_backup() {
    local chosen requested=$snapshot
    chosen=$(restic snapshots --no-lock --json --tag=swarm-backup | jq -ce --arg id "$snapshot" '
        if $id == "latest" then last else map(select(.id | startswith($id))) | select(length == 1)[0] end') ||
        fail "Cannot find the backup '$snapshot' in $repository. Nothing was changed."
    snapshot=$(jq -r .short_id <<< "$chosen")
    taken=$(jq -r '.time[:19]' <<< "$chosen")
    swarm_id=$(jq -r '.tags - ["swarm-backup"] | first' <<< "$chosen")
    restic restore --no-lock --quiet --verify --target="$spool" "$snapshot" ||
        fail "The backup $snapshot cannot be read. Nothing was changed. Choose an older one from \`$0 --list\`."
    if list_missing && [[ $requested == latest ]]; then
        fail "Name the backup to restore: an earlier one for that data, or the latest, $snapshot. Nothing was changed."
    fi
}

# Print the nodes that the backup lacks. Without a leader, only the managers' addresses are known.
list_new_nodes() {
    local host members=("${!destination[@]}")
    if [[ $nodes ]]; then mapfile -tO "${#members[@]}" members < <(jq -r '.[].Description.Hostname' <<< "$nodes")
    else
        for host in "${!destination[@]}"; do on "$host" api /info 2> /dev/null || true; done |
            jq -r --slurpfile saved <(cat "$spool"/nodes/*/info.json) \
                '[.Swarm.RemoteManagers[]?.Addr]
                - [$saved[].Swarm | .RemoteManagers[]?.Addr, "\(.NodeAddr):2377"] | .[]'
    fi
    for host in "${members[@]}"; do [[ -d $spool/nodes/$host ]] || echo "$host"; done
}

# Fill `destination` with the nodes to restore. Fail if they are not those of the backup, unless an option says why.
select_nodes() {
    local host new
    find_nodes || true
    find_manager || nodes=''
    for host in "${gone[@]}"; do
        [[ $host && -d $spool/nodes/$host ]] || fail "This backup has no node '$host'. Nothing was changed."
        [[ ! ${destination[$host]:-} && ! $(jq --arg host "$host" \
            '.[] | select(.Description.Hostname == $host and .Status.State == "ready")' <<< "$nodes") ]] ||
            fail "$host is not gone. Restore it too, or take it out of the swarm and of NODES. Nothing was changed."
    done
    for host in "$spool"/nodes/*; do
        host=${host##*/}
        if [[ ${destination[$host]:-} ]] || matches "$host" "${gone[@]}"; then continue; fi
        say "No node in NODES answers with the host name $host."
        fail "If it is gone for good, add --without=$host. Nothing was changed."
    done
    new=$(list_new_nodes | sort -u | xargs)
    if [[ $new && ! $ignore_new_nodes ]]; then
        say "These nodes are not in the backup, and would go on running their tasks: $new"
        fail "Take them out of the swarm and of NODES, or add --ignore-new-nodes. Nothing was changed."
    fi
    for host in "${!destination[@]}"; do [[ -d $spool/nodes/$host ]] || unset 'destination[$host]'; done
}

# Take the nodes that are gone out of the backup's plan.
plan_without_gone_nodes() {
    local plan=$spool/plan host task home rest
    printf '%s\n' "${gone[@]}" > "$plan/gone"
    (($(grep -cvFxf "$plan/gone" "$plan/managers") * 2 > $(wc -l < "$plan/managers"))) ||
        fail "More than half of the backup's managers are needed. Set up a replacement for one. Nothing was changed."
    for host in "${gone[@]}"; do
        jq -r '.[] | select(.State == "running").Labels["com.docker.swarm.task.name"] // empty | sub("\\.[^.]+$"; "")' \
            "$spool/nodes/$host/containers.json"
    done > "$plan/displaced"
    while read -r task home rest; do
        if matches "$home" "${gone[@]}"; then
            say "$task had its data on $home, and is not restored."
            # The service keeps its constraints, so that it does not start on an empty volume.
            awk -v service="${task%.*}" '$0 != service' "$plan/pinned" > "$scratch/pinned"
            mv "$scratch/pinned" "$plan/pinned"
        # The task of a global service, which has no slot number, ends with its node.
        elif [[ $task =~ \.[0-9]+$ ]] || ! grep -qFx "$task" "$plan/displaced"; then echo "$task $home $rest"
        fi
    done < "$plan/tasks" > "$scratch/tasks"
    mv "$scratch/tasks" "$plan/tasks"
}

# Stop what runs now, under a plan of its own: if the restore ends before it replaces anything, that is what comes back.
# The swarm may be in any condition. Without a leader it cannot be paused, but then it starts no replacements either.
stop_live_swarm() {
    local live=$scratch/live
    find_manager || nodes=''
    if [[ ! -d $pending ]]; then
        if ! { [[ $nodes ]] && make_plan "$live"; }; then
            rm -rf "$live"
            mkdir "$live"
            cp "$spool"/plan/{managers,unlock-key} "$live"
            touch "$live"/{tasks,pinned}
        fi
        printf '%s\n' "${gone[@]}" > "$live/gone"
        commit_plan "$live"
    fi
    must_resume=yes
    grace_periods "$spool/services.json" <(planned services.json) > "$scratch/grace"
    each_node on begin_stop
    say "Stopping the tasks."
    if [[ $nodes ]]; then
        pin_services || true
        pause_nodes '' || true
    fi
    stop_in_phases || true
    say "Stopping Docker."
    input=$scratch/grace each_node on stop_docker regardless
}

# staging HOSTNAME: print the node's directory for the unpacked backup (new/) and for what it replaces (old/).
staging() { echo "$(data_root "$1")/swarm-restore/$stamp"; }

# check_node HOSTNAME: fail unless the node can take its part of the backup.
check_node() {
    local dir=$spool/nodes/$1 root certificate current address
    root=$(data_root "$1") certificate=$root/swarm/certificates/swarm-node.crt
    tar -xOf "$dir/data.tar" "${certificate#/}" | openssl x509 -noout -checkend 3600 > /dev/null ||
        fail "$1: the certificate in this backup is missing or has expired."
    # A node's certificate has the swarm's ID as its organisation, and can be read while Docker is down or locked.
    current=$(on "$1" certificate "$certificate") || fail "$1: its certificate cannot be read."
    if [[ $current ]]; then
        current=$(openssl x509 -noout -subject <<< "$current" | sed -E 's/.*\bO ?= ?(\w+).*/\1/')
        [[ $current == "$swarm_id" || $replace_other_swarm ]] ||
            fail "$1 is in swarm $current, but the backup is of $swarm_id. To go on, add --replace-other-swarm."
    fi
    # An advertised address that the node never had itself, as behind NAT, cannot be checked.
    address=$(jq -r .Swarm.NodeAddr "$dir/info.json")
    if grep -qwF "$address" "$dir/addresses"; then
        on "$1" hostname -I | grep -wF "$address" > /dev/null || fail "$1 needs its former address, $address."
    fi
    current=$(on "$1" docker info --format '{{.DockerRootDir}}' 2> /dev/null) || true
    [[ ${current:-$root} == "$root" ]] || fail "$1: Docker's data root must be $root, as in the backup."
    if [[ -e $dir/links ]]; then
        awk -F '\t' 'NR == FNR { saved[$0]; next } $1 in saved' "$dir"/{mounted,links} |
            input=/dev/stdin on "$1" check_links || return
    fi
    on "$1" hash curl dockerd findmnt pgrep
}

# Each file can take a block more than in the archive, and the services go on writing to the same disk.
check_node_room() {
    local archive=$spool/nodes/$1/data.tar files block_kib=4 reserved_kib=65536
    files=$(tar -tf "$archive" | wc -l) &&
        on "$1" check_room "$(staging "$1")" $(($(stat -c %s "$archive") / 1024 + files * block_kib + reserved_kib))
}

# warn_of_anonymous_volumes HOSTNAME: they go with their tasks, and are not among what the restore keeps.
warn_of_anonymous_volumes() {
    local name
    on "$1" systemctl is-active --quiet docker || return 0
    on "$1" api /containers/json | list_anonymous_data "$1" "$(data_root "$1")" | while read -r name; do
        say "$1: $name is an anonymous volume, whose files are lost when Docker stops. Copy them first if you need them."
    done
}

stage_node() {
    input=$spool/nodes/$1/data.tar on "$1" unpack "$(staging "$1")" &&
        input=$spool/nodes/$1/paths on "$1" check_swap "$(staging "$1")"
}
unstage_node() { on "$1" rm -rf --one-file-system "$(staging "$1")/new"; }
swap_node() { input=$spool/nodes/$1/paths on "$1" swap_in "$(staging "$1")" "$(excluded "$1")"; }
earlier_copies() { on "$1" list_earlier_copies "$(staging "$1")"; }

snapshot=latest confirmed='' replace_other_swarm='' ignore_new_nodes='' gone=()
for argument; do
    case $argument in
    --nodes=*) read -ra NODES <<< "${argument#*=}" ;;
    --without=*) gone+=("${argument#*=}") ;;
    --ignore-new-nodes) ignore_new_nodes=yes ;;
    --yes) confirmed=yes ;;
    --replace-other-swarm) replace_other_swarm=yes ;;
    --list) exec restic snapshots --no-lock --tag=swarm-backup ;;
    -h | --help) usage; exit ;;
    -*) usage >&2; exit 2 ;;
    *) snapshot=$argument ;;
    esac
done

check_settings
begin
fetch_backup
select_nodes
if ((${#gone[@]})); then plan_without_gone_nodes; fi
each_node check_node || fail "Nothing was changed."

say "Backup $snapshot of swarm $swarm_id, taken $taken, will replace these paths:"
for host in "${!destination[@]}"; do sed "s/^/  $host:/" "$spool/nodes/$host/paths" >&2; done
[[ ! -s $spool/killed ]] || say "These services were killed for it, and may lack data: $(xargs < "$spool/killed")"
[[ ! -s $spool/changed ]] || say "Files changed while it was copied, and may be damaged, on: $(xargs < "$spool/changed")"
each_node warn_of_anonymous_volumes || say "Not every node could be checked for anonymous volumes."
if [[ ! $confirmed ]]; then
    say "Every service will stop. Type 'restore' to continue."
    read -r answer || true
    [[ $answer == restore ]] || fail "Nothing was changed."
fi
each_node check_node_room || fail "Nothing was changed."
each_node stage_node || { each_node unstage_node; fail "The backup could not be staged. Nothing was changed."; }
mkdir "$WORK_DIR/stack-files-$stamp"
tar -xf "$spool/stack-files.tar" -C "$WORK_DIR/stack-files-$stamp"

# Docker stops everywhere before it starts anywhere: a manager that still ran would overwrite the restored state.
stop_live_swarm
touch "$half_restored"
commit_plan "$spool/plan"
each_node swap_node
rm "$half_restored"
each_node unstage_node || true
resume || fail "The data is restored, but the swarm is not back yet. The replaced data is in $(staging "$host")/old."
say "Restored backup $snapshot. Its stack files are in $WORK_DIR/stack-files-$stamp."
say "What it replaced is in $(staging "$host")/old on each node. Delete that when you no longer need it."
earlier=$(each_node earlier_copies) || true
[[ ! $earlier ]] || say "What earlier restores replaced, even interrupted ones, is in:"$'\n'"$earlier"
[[ ! -s $spool/unsaved ]] || say "This data is not in the backup: $(paste -sd' ' "$spool/unsaved")"
((${#gone[@]} == 0)) || say "Now run \`docker node demote\` and \`docker node rm\` for: ${gone[*]}"
