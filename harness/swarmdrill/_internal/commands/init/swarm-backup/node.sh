# shellcheck shell=bash
# The functions that run on a node, as root. They are sent over ssh with each call, so nothing is installed there.
set -euo pipefail
umask 077
export LC_ALL=C.UTF-8
RUN_DIR=/run/swarm-backup
# The paths within saved ones that are neither saved nor replaced, one on each line.
EXCLUDED=''
# What Docker and the restore keep in the data root. Anything else there is the user's.
DOCKER_FILES='^(aufs|btrfs|builder|buildkit|containerd|containers|devicemapper|engine-id|fuse-overlayfs|image|network'
DOCKER_FILES+='|lost\+found|nuke-graph-directory\.sh|overlay2?|plugins|rootfs|runtimes|swarm|swarm-restore|tmp|trust'
DOCKER_FILES+='|vfs|volumes|zfs)(/|$)'

fail() { echo "$HOSTNAME: $*" >&2; exit 1; }
docker() { timeout 120 docker "$@"; }
lock() { mkdir -p "$RUN_DIR" && exec 9> "$RUN_DIR/lock" && flock 9; }

# api PATH [CURL_OPTION...]: call the Docker Engine API.
api() { curl -fsS --max-time 30 --unix-socket /var/run/docker.sock "http://localhost$1" "${@:2}"; }

# remote_mounts [TYPES]: print the mount points of remote file systems, and of those further types.
remote_mounts() {
    findmnt -lno FSTYPE,TARGET | sed -nE "s/^(nfs4?|cifs|smb3|ceph|lustre|9p|fuse\.\S+|autofs${1:+|$1}) +//p"
    # A drill's lab imitates them with local file systems.
    findmnt --fstab -lno TARGET -O x-swarmdrill 2> /dev/null || true
}
foreign_mounts() { remote_mounts 'proc|sysfs|devtmpfs'; }

is_remote() { foreign_mounts | grep -Fx "$(findmnt -no TARGET -T "$1")" > /dev/null; }

# belongs_to_docker DATA_ROOT PATH
belongs_to_docker() {
    if [[ $2 == "$1" ]]; then (($(find "$1" -mindepth 1 -maxdepth 1 -printf '%f\n' | grep -cvE "$DOCKER_FILES") == 0))
    else [[ $2 == "$1"/* && ${2#"$1"/} =~ $DOCKER_FILES ]]
    fi
}

# is_system DATA_ROOT SYSTEM_PATHS REAL_PATH
is_system() { [[ $3 != "$1"/volumes/?* ]] && { [[ $3 =~ $2 ]] || belongs_to_docker "$1" "$3"; }; }

# may_hold_data DATA_ROOT REAL_PATH PATH: fail for the system paths that hold nothing of an application's: the
# kernel's, the directory of the volumes, which are saved one by one, and single programs and files directly in /etc.
may_hold_data() {
    [[ ($2 == /dev/shm* || ! $2 =~ ^/(dev|proc|sys)(/|$)) && $2 != "$1/volumes" ]] &&
        [[ -d $2 || ! $3 =~ ^/etc/[^/]+$|/s?bin/ ]]
}

# Print the options of each volume as JSON. Docker's API leaves them out for a volume that was restored from its files.
list_volume_options() {
    local file
    for file in "$1"/volumes/*/opts.json; do
        [[ ! -s $file ]] || echo "{\"$(basename "${file%/*}")\": $(< "$file")}"
    done
}

# resolve_paths DATA_ROOT SYSTEM_PATHS PATH...: print the real paths of those that hold local data. Name the others.
resolve_paths() {
    local path real
    for path in "${@:3}"; do
        [[ -e $path ]] || continue
        real=$(realpath "$path")
        if [[ $path == "$1"/volumes/?* ]]; then
            echo "$path"
            [[ -L $path || -L $path/_data ]] || continue
            real=$(realpath "$path/_data")
        fi
        if [[ ! -d $real && ! -f $real ]]; then echo "$HOSTNAME: skipped $path: a socket or device" >&2
        elif is_system "$1" "$2" "$real"; then echo "$HOSTNAME: skipped $path: a system path" >&2
        elif [[ $1/ == "$real"/* ]]; then fail "$path contains Docker's data root. Mount less, or add it to EXCLUDE."
        elif is_remote "$real"; then echo "$HOSTNAME: skipped $path: remote storage" >&2
        else echo "$real"
        fi
    done
}

# list_unsaved DATA_ROOT SYSTEM_PATHS WRITABLE PATH...: print what resolve_paths skips although it may be data: the
# system paths among the lines of WRITABLE, the paths on remote storage, and the remote mounts below the others.
list_unsaved() {
    local path real mount
    for path in "${@:4}"; do
        [[ -d $path || -f $path ]] || continue
        if [[ $path == "$1"/volumes/?* && -L $path/_data ]]; then path+=/_data; fi
        real=$(realpath "$path")
        if [[ $real == "$1"/volumes/?* ]]; then
            # What Docker mounts at _data is judged by the volume's options.
            [[ ! -e $real/opts.json ]] || continue
        elif is_system "$1" "$2" "$real"; then
            grep -qFx -e "$path" -e "${path%/_data}" <<< "$3" || continue
            if may_hold_data "$1" "$real" "$path"; then echo "$path"; fi
            continue
        elif is_remote "$real"; then echo "$path"; continue
        fi
        remote_mounts | while read -r mount; do [[ $mount != "$real"/* ]] || echo "$mount"; done
    done
}

real_paths() { (($# == 0)) || realpath -m -- "$@"; }

# list_links PATH...: print the real path and the name of those that lead through a symbolic link.
list_links() {
    local path real
    for path; do
        real=$(realpath -m "$path")
        [[ $real == "$(realpath -ms "$path")" ]] || printf '%s\t%s\n' "$real" "$path"
    done
}

# check_links: read such lines, and fail if a path now leads elsewhere, where its service would not find the backup.
check_links() {
    local path real
    while IFS=$'\t' read -r real path; do
        [[ ! -e $path || $(realpath "$path") == "$real" ]] || fail "$path must be a link to $real, as in the backup."
    done
}

list_standalone() { docker ps --format '{{.Names}} {{.Label "com.docker.swarm.task.id"}}' | awk 'NF == 1'; }

list_auto_removed() {
    local name
    for name in $(list_standalone); do
        [[ $(docker container inspect -f '{{.HostConfig.AutoRemove}}' "$name") != true ]] || echo "$name on $HOSTNAME"
    done
}

# Print the active units that systemd stops with Docker.
list_dependent_units() {
    local units=(docker.service docker.socket) index unit
    for ((index = 0; index < ${#units[@]}; index++)); do
        for unit in $(systemctl show --value -p RequiredBy,RequisiteOf,BoundBy,ConsistsOf -- "${units[index]}"); do
            [[ " ${units[*]} " != *" $unit "* ]] || continue
            units+=("$unit")
            if systemctl is-active --quiet -- "$unit"; then echo "$unit"; fi
        done
    done
}

# change_availability FROM TO: change those of the nodes on standard input that have the availability FROM.
# One curl sends all requests, so that Swarm sees the nodes return together and spreads the waiting tasks over them.
change_availability() {
    local wanted members id version spec requests=()
    wanted=$(cat)
    lock
    members=$(docker node ls -q |
        xargs timeout 60 docker node inspect -f '{{.ID}} {{.Version.Index}} {{json .Spec}}') || return
    while read -r id version spec; do
        [[ $wanted == *"$id"* && $spec == *"\"Availability\":\"$1\"}" ]] || continue
        requests+=(--next -fsS --max-time 30 --unix-socket /var/run/docker.sock -H 'Content-Type: application/json'
            --data-binary "${spec%:*}:\"$2\"}" "http://localhost/nodes/$id/update?version=$version")
    done <<< "$members"
    ((${#requests[@]} == 0)) || curl --fail-early "${requests[@]:1}"
}

# begin_stop [DEADLINE NODE_ID...]: permit stop_tasks and stop_docker until the next start_docker. Reads the unlock key.
# After DEADLINE, a timer starts Docker and makes those nodes active.
begin_stop() {
    cancel_deadline
    lock
    touch "$RUN_DIR/stopped"
    : > "$RUN_DIR/killed"
    (($#)) || return 0
    cat > "$RUN_DIR/unlock-key"
    { declare -p RUN_DIR; declare -f; echo "set -eo pipefail; at_deadline ${*:2}"; } > "$RUN_DIR/deadline"
    systemd-run --quiet --collect --unit=swarm-backup-deadline --on-active="$1" --timer-property=AccuracySec=1s \
        bash "$RUN_DIR/deadline"
}

at_deadline() {
    # The subshells release the lock.
    (start_docker < "$RUN_DIR/unlock-key")
    # Only managers are sent the key, which is an empty line without autolock.
    if [[ -s $RUN_DIR/unlock-key ]]; then
        for _ in {1..30}; do
            sleep 2
            [[ $(docker node ls --format '{{.Status}}' | sort -u) != Ready ]] || break
        done
        (await_overlay < "$RUN_DIR/unlock-key") || true
        rm -f "$RUN_DIR/unlock-key"
        until (change_availability pause active <<< "$*"); do sleep 5; done
    fi
    (start_units) || true
    start_standalone
}

cancel_deadline() {
    systemctl stop swarm-backup-deadline.{timer,service} 2> /dev/null || true
    rm -f "$RUN_DIR"/{unlock-key,deadline}
}

# A stop that arrives after the deadline, or after its run was interrupted, must do nothing.
lock_for_stop() {
    lock
    [[ -e $RUN_DIR/stopped ]] || fail "Docker was started again before it had stopped. Raise MAX_DOWNTIME."
}

# stop_container ID SECONDS: unlike `docker`, this outlasts any grace period.
stop_container() { timeout "$(($2 + 120))" docker stop -t "$2" "$1"; }

# Succeed if one of the processes on standard input has a handler for SIGTERM, which is 0x4000 in this mask.
handles_term() { [[ $(xargs -I{} grep -sE '^SigCgt:.*[4-7c-f]...$' /proc/{}/status) ]]; }

# is_wrapped CONTAINER: succeed if its init process runs a script that SIGTERM ends before its server has got the signal.
is_wrapped() {
    local script
    script=$(pgrep -oP "$(docker container inspect -f '{{.State.Pid}}' "$1")") &&
        ! handles_term <<< "$script" && pgrep -P "$script" | handles_term
}

# stop_task CONTAINER SERVICE SECONDS: if it has to be killed, record SERVICE with each of its writable mounts.
stop_task() {
    local mounts code wrapped='' end=$((SECONDS + $3))
    local format="{{range .Mounts}}{{if .RW}}$2 {{or (index . \"Name\") .Source}}{{println}}{{end}}{{end}}"
    if is_wrapped "$1"; then wrapped=yes; fi
    if ! { mounts=$(docker container inspect -f "$format" "$1") && stop_container "$1" "$3"; }; then
        # That is no error if the task has ended by itself.
        code=$(docker ps -qf "id=$1") && [[ ! $code ]] || return 1
    fi
    # Without a task history, Swarm removes the container at once, and only the time can tell.
    code=$(docker container inspect -f '{{.State.ExitCode}}' "$1") || code=$((SECONDS < end ? 0 : 137))
    if [[ $code == 137 || ($code == 143 && $wrapped) ]]; then echo "$mounts" >> "$RUN_DIR/killed"; fi
}

# stop_tasks PHASE: stop the tasks of that phase and the earlier ones. Reads lines of SERVICE SECONDS PHASE.
# If the connection is lost, this goes on, and start_docker waits.
stop_tasks() {
    local service seconds phase tasks container job jobs=() status=0
    local -A grace phases
    while read -r service seconds phase; do grace[$service]=$seconds phases[$service]=$phase; done
    lock_for_stop
    systemctl is-active --quiet docker || return 0
    tasks=$(docker ps --format '{{.ID}} {{.Label "com.docker.swarm.service.name"}}')
    while read -r container service; do
        [[ $service && ${phases[$service]:-1} -le $1 ]] || continue
        stop_task "$container" "$service" "${grace[$service]:-10}" &> /dev/null &
        jobs+=($!)
    done <<< "$tasks"
    for job in "${jobs[@]}"; do wait "$job" || status=1; done
    ((status == 0)) || fail "A task could not be stopped. See \`docker ps\`."
}

list_killed() { cat "$RUN_DIR/killed"; }

# read_containers DATA_ROOT ID...: print Docker's record of each. One that was run with --rm is gone.
read_containers() {
    local id
    for id in "${@:2}"; do [[ ! -d $1/containers/$id ]] || cat "$1/containers/$id/config.v2.json"; done
}

# stop_docker [regardless]: stop Docker, and record what has to start with it again. Reads the same as stop_tasks.
# With the argument, a task that cannot be stopped is left to Docker.
stop_docker() {
    # A task that was assigned before the pause may have started since.
    if (($#)); then (stop_tasks 3) || true; else (stop_tasks 3); fi
    lock_for_stop
    if systemctl is-active --quiet docker; then record_dependents; fi
    systemctl stop docker.socket docker
    for _ in {1..30}; do is_stopped && return; sleep 1; done
    fail "Docker or one of its containers is still running."
}

record_dependents() {
    list_standalone >> "$RUN_DIR/standalone"
    list_dependent_units >> "$RUN_DIR/units"
}

is_stopped() {
    local shims
    ! pgrep -x dockerd > /dev/null && ! { shims=$(pgrep -d, containerd-shim) && pgrep -P "$shims" > /dev/null; }
}

# Start Docker, and unlock it with the key on standard input.
start_docker() {
    lock
    rm -f "$RUN_DIR/stopped"
    start_and_unlock
}

start_and_unlock() {
    systemctl reset-failed docker.socket docker 2> /dev/null || true
    systemctl start docker.socket docker
    if [[ $(docker info --format '{{.Swarm.LocalNodeState}}') == locked ]]; then docker swarm unlock; fi
    # Tasks may need these units, and the units may need the swarm, so start_units waits for them later.
    [[ ! -s $RUN_DIR/units ]] || xargs -d '\n' systemctl start --no-block -- < "$RUN_DIR/units" || true
}

# Wait for a manager's overlay networks. After an unlock, it may need a restart to get them (moby#34864).
# Reads the unlock key.
await_overlay() {
    local key
    key=$(cat)
    lock
    for _ in 1 2; do
        await_gossip && return
        # Without a leader, a restart would not help.
        [[ $key == *SWMKEY* ]] && docker node ls > /dev/null || return 1
        echo "$HOSTNAME has no overlay networks after its unlock, so its Docker is restarted." >&2
        record_dependents
        systemctl stop docker.socket docker || true
        start_and_unlock <<< "$key"
    done
    await_gossip
}

# Wait until Docker listens for the other nodes' overlay networks, on port 7946 (0x1F0A).
await_gossip() {
    for _ in {1..60}; do grep -qsE ':1F0A 0+:0000 0A ' /proc/net/tcp{,6} && return; sleep 1; done
    return 1
}

start_units() {
    local unit failed=()
    [[ -e $RUN_DIR/units ]] || return 0
    while read -r unit; do timeout 120 systemctl start -- "$unit" || failed+=("$unit"); done < "$RUN_DIR/units"
    rm -f "$RUN_DIR/units"
    ((${#failed[@]} == 0)) || fail "These units did not start again: ${failed[*]}"
}

# Start the containers that ran outside any service. Those on an overlay network have to wait for the swarm.
start_standalone() {
    local container failed=()
    [[ -e $RUN_DIR/standalone ]] || return 0
    while read -r container; do
        for _ in {1..10}; do docker start "$container" > /dev/null 2>&1 && continue 2; sleep 3; done
        failed+=("$container")
    done < "$RUN_DIR/standalone"
    rm -f "$RUN_DIR/standalone"
    ((${#failed[@]} == 0)) || fail "These containers did not start again: ${failed[*]}"
}

# archive TAR_OPTION...: run tar on the paths on standard input.
archive() {
    local paths path mount excluded=() emptied=()
    mapfile -t paths
    # An excluded directory is saved without its contents, so that its service can start on a new machine.
    while IFS= read -r path; do
        [[ ! -d $path ]] || emptied+=("--add-file=${path#/}")
        [[ ! $path ]] || excluded+=("--exclude=${path#/}")
    done <<< "$EXCLUDED"
    while read -r mount; do
        for path in "${paths[@]}"; do
            [[ $mount == "$path"/* ]] || continue
            echo "$HOSTNAME: skipped $mount: remote storage" >&2
            excluded+=("--exclude=${mount#/}")
        done
    done < <(foreign_mounts)
    # A volume with options has other storage mounted at _data while it is in use.
    for path in "${paths[@]}"; do
        if [[ -e $path/opts.json && $* == *--totals* ]] && mountpoint -q "$path/_data"; then
            excluded+=("--exclude=${path#/}/_data")
        fi
    done
    # Unchanged files must give the same bytes, or restic stores them again: no access times, and no process ID.
    tar -cS --numeric-owner --acls --xattrs --pax-option='exthdr.name=%d/PaxHeaders/%f,delete=atime,delete=ctime' \
        "$@" -C / --no-recursion "${emptied[@]}" --recursion --anchored --no-wildcards "${excluded[@]}" -- "${paths[@]#/}"
}

# packed_bytes [EXCLUDED]: print the size of what `pack` would write. tar reads no contents for /dev/null.
packed_bytes() {
    local EXCLUDED=${1:-}
    # Files may vanish meanwhile.
    { archive --totals -f /dev/null 2>&1 || true; } | sed -nE 's/^Total bytes written: ([0-9]+).*/\1/p' | grep . ||
        fail "tar cannot measure the data."
}

# pack [EXCLUDED]: write a tar archive of the paths on standard input. Return 3 if a file changed, which tar names.
pack() {
    local status=0 EXCLUDED=${1:-}
    archive -f - || status=$?
    ((status <= 1)) || fail "tar could not copy the data."
    if [[ ! -e $RUN_DIR/stopped ]] || ! is_stopped; then fail "Docker started during the copy. Raise MAX_DOWNTIME."; fi
    ((status == 0)) || return 3
}

# check_room DIRECTORY KIB: delete what earlier attempts have unpacked, and fail unless that much fits there.
check_room() {
    local free
    rm -rf --one-file-system "${1%/*}"/*/new
    mkdir -p "${1%/*}"
    free=$(kib_free "${1%/*}")
    (($2 <= free)) ||
        fail "The backup needs $(($2 / 1024)) MiB in ${1%/*}, but only $((free / 1024)) MiB are free. Free some space."
}

# list_earlier_copies DIRECTORY: print where other restores have put the data that they replaced.
list_earlier_copies() {
    local old
    for old in "${1%/*}"/*/old; do [[ ! -d $old || $old == "$1/old" ]] || echo "  $HOSTNAME:$old"; done
}

# unpack DIRECTORY: extract the archive on standard input into DIRECTORY/new.
unpack() {
    mkdir -p "$1/new"
    tar -xp --numeric-owner --acls --xattrs --xattrs-include='*' -C "$1/new"
}

# check_swap DIRECTORY: fail if swap_in would, for the paths on standard input: on remote storage, or for lack of room.
check_swap() {
    local path parent old aside=0
    while IFS= read -r path; do
        parent=$path old=0
        until [[ -e $parent ]]; do parent=$(dirname "$parent"); done
        ! is_remote "$parent" || fail "$path is now on remote storage. Unmount it first."
        # Within one mount, files are only renamed.
        [[ $(findmnt -no TARGET -T "$parent") != "$(findmnt -no TARGET -T "$1")" ]] || continue
        if [[ -e $path ]]; then old=$(kib_used "$path"); fi
        (($(kib_used "$1/new$path") <= $(kib_free "$parent") + old)) || fail "The backup of $path does not fit there."
        aside=$((aside + old))
    done
    ((aside <= $(kib_free "$1"))) || fail "$1 needs $aside KiB for the data that is moved aside."
}
kib_used() { { du -skx "$1" 2> /dev/null || true; } | cut -f1; }
kib_free() { df -k --output=avail "$1" | tail -n 1; }

certificate() { [[ ! -e $1 ]] || cat "$1"; }

# swap_in DIRECTORY [EXCLUDED]: move each path on standard input to DIRECTORY/old, and put DIRECTORY/new's in its place.
swap_in() {
    local path EXCLUDED=${2:-}
    is_stopped || fail "Docker is running."
    while IFS= read -r path; do replace "$1" "$path"; done
    sync
}

replace() {
    local new=$1/new$2 old=$1/old$2 name
    if foreign_mounts | grep -Fx "$2" > /dev/null; then
        [[ ! -e $new ]] || fail "$2 is now remote storage. Its saved files are in $new."
    elif [[ -e $2 ]] && grep -qFx -- "$2" <<< "$EXCLUDED"; then return 0
    elif [[ -d $2 && $'\n'$({ findmnt -lno TARGET; echo "$EXCLUDED"; } | sed 's,$,/,') == *$'\n'"$2"/* ]]; then
        # It is or contains a mount point or an excluded path, which has to stay in place.
        while IFS= read -rd '' name; do replace "$1" "$2/$name"; done \
            < <(find "$2" "$new" -mindepth 1 -maxdepth 1 -printf '%f\0' 2> /dev/null | sort -zu)
        if [[ -e $new ]]; then chown --reference="$new" "$2"; chmod --reference="$new" "$2"; fi
    else
        if [[ -e $2 || -L $2 ]]; then mkdir -p "${old%/*}"; mv -T "$2" "$old"; fi
        if [[ -e $new || -L $new ]]; then (umask 022; mkdir -p "${2%/*}/"); mv -T "$new" "$2"; fi
    fi
}
