# shellcheck shell=bash
# What the recipes share. Each recipe defines `dump` and `load`, and ends by calling `main`.
# The manual is swarmdrill's docs/recipes.md.
set -euo pipefail
shopt -s inherit_errexit
TAR=(tar --gzip --sparse --numeric-owner --xattrs '--xattrs-include=*')

fail() { printf '%s\n' "$@" >&2; exit 1; }
# doubt LINE...: go on with the backup or its load, but end with these lines and exit 1.
doubt() { printf '%s\n' "$@" >> "$work/doubts"; }

# find_data VOLUME: set $data to the real directory of a named volume or a bind mount.
find_data() {
    ((EUID == 0)) || fail "Run this as root."
    data=$1
    [[ $1 == /* ]] || data=$(docker volume inspect "$1" --format '{{if eq .Driver "local"}}
        {{- if not .Options}}{{.Mountpoint}}{{else if eq .Options.o "bind"}}{{.Options.device}}{{end}}{{end}}')
    [[ $data ]] || fail "The volume $1 has a driver or options. Give the directory where its storage is mounted."
    data=$(realpath "$data")
}

# list_users [FILTER]: print the running containers that mount $data or a part of it, or can write to it through a parent.
# Agents that mount all of Docker's volumes do not count.
list_users() {
    local id mounts writable path volumes
    volumes=$(realpath "$(docker info --format '{{.DockerRootDir}}')/volumes")
    docker ps --quiet "$@" | while read -r id; do
        # This may fail only because the container has ended meanwhile.
        mounts=$(docker inspect --format '{{range .Mounts}}{{println .RW .Source}}{{end}}' "$id" 2> /dev/null) ||
            [[ ! $(docker ps --quiet --filter="id=$id" || echo unknown) ]] || exit
        while read -r writable path; do
            [[ $path ]] || continue
            path=$(realpath -m "$path")
            if [[ $path -ef $data || $path == "$data"/* ]]; then echo "$id"; fi
            if [[ $writable == true && $data == "$path"/* && $volumes/ != "$path"/* ]]; then echo "$id"; fi
        done <<< "$mounts"
    done
}

begin_restore() {
    local mounts
    mounts=$(LC_ALL=C.UTF-8 findmnt --list --output=TARGET | sed 's,$,/,')
    [[ $mounts != *$'\n'"$data"/* ]] ||
        fail "$data is or holds a mount point, so it cannot be swapped. See docs/recipes.md#restore-step-by-step"
    exec 9>> "$data.restore-lock"
    flock --nonblock 9 || fail "Another restore of $data is running. Wait for it to end."
}

### For `dump`, which runs in the new backup's directory

# variable NAME: print the task's variable, or the file that its NAME_FILE names.
variable() { docker exec "$task" sh -c "if [ \"\$$1_FILE\" ]; then cat \"\$$1_FILE\"; else printf %s \"\$$1\"; fi"; }

# locate PATH: print where the volume has this path of the task, such as ./pgdata. Wildcards would mislead `find`.
locate() {
    local root
    root=/proc/$(docker inspect --format '{{.State.Pid}}' "$task")/root
    (cd "$data" && find . -ignore_readdir_race -samefile "$root$1" -print -quit) | grep -v '[][*?\\]' ||
        fail "The service's $1 is not in $data. Check the volume's name, and where the service mounts it."
}

# record_server FILE: set $folder to the place of this file of the server, and record how to start another server.
record_server() {
    local file image
    file=$(locate "$1")
    folder=${file%/*}
    image=$(docker inspect --format '{{.Config.Image}}' "$task")
    stat --format="$image %u:%g $folder" "$data/$file" > server
    # MongoDB 8 needs this on some kernels.
    docker exec "$task" env | sed -n '/^GLIBC_TUNABLES=/p' > environment
}

# save_files TEST...: archive what passes these tests of `find`. tar names each file that changes or cannot be read.
save_files() {
    local warnings
    [[ ! $task ]] || name_databases "$@"
    (cd "$data" && find . -ignore_readdir_race ! -type s \( "$@" \) -print0) > list
    warnings=$("${TAR[@]}" --create --file=files.tar.gz --directory="$data" --ignore-failed-read --no-recursion \
        --null --files-from="$work/list" 2>&1) || (($? == 1)) || fail "$warnings"
    rm list
    # A file system without extended attributes has none to lose.
    warnings=$(sed '/xattr.*not supported/d' <<< "$warnings")
    [[ ! $warnings ]] || doubt "$warnings"
}

# name_databases TEST...: know servers by the names of their files, and SQLite by its first bytes.
name_databases() {
    local found
    found=$(cd "$data" && find . -ignore_readdir_race -type f \( "$@" \) -exec head --verbose --bytes=15 {} + |
        LC_ALL=C sed -nE -e '/^SQLite format 3$/{g; p; d}' \
            -e 's/^==> (.*) <==$/\1/; h; /(\/pg_control|\/ibdata1|\/WiredTiger|\/dump\.rdb|\.aof)$/p') || true
    [[ ! $found ]] || doubt "A live copy of these database files can be corrupt:" "$found" \
        "Use their recipe, move them out of the volume, or stop the service and use files.sh."
}

### For `load`, which runs in the backup's directory, once its files are unpacked in $new

# start_server TARGET PROBE [DOCKER_OPTION]...: start an empty server without a network, with its data at TARGET.
start_server() {
    local image owner environment=() deadline=$((SECONDS + 900))
    read -r image owner folder < server
    [[ ! -e environment ]] || environment=(--env-file=environment)
    install --directory --owner="${owner%:*}" --group="${owner#*:}" --mode=700 "$work/server"
    docker run --detach --name="$server" --network=none --no-healthcheck --shm-size=1g --oom-score-adj=1000 \
        --log-driver=local --tmpfs=/docker-entrypoint-initdb.d --user="$owner" --volume="$work/server:$1:z" \
        "${environment[@]}" ${GLIBC_TUNABLES:+--env=GLIBC_TUNABLES} "${@:3}" "$image" "${arguments[@]}" > /dev/null
    until docker exec "$server" bash -c "$2" &> /dev/null; do
        [[ $(docker ps --quiet --filter="name=$server") && $SECONDS -lt $deadline ]] ||
            fail "The temporary server did not start:" "$(docker logs --tail=20 "$server" 2>&1)"
        sleep 1
    done
}

# Stop the server, and put its directory into $new. The saved configuration files replace its own.
finish_server() {
    docker stop -t 900 "$server" > /dev/null
    [[ $(docker wait "$server") == 0 ]] || fail "The temporary server did not shut down cleanly."
    folder=$(realpath "$new/$folder")
    cp -alfT "$folder" "$work/server"
    rm -r "$folder"
    mv -T "$work/server" "$folder"
}

### The commands

backup() {
    local destination users
    find_data "$2"
    destination=$(realpath -m "$3")
    [[ ! -e $destination && $destination != "$data"/* ]] || fail "Choose a new name for $3, outside the volume."
    if [[ $1 == --stopped && $recipe == files ]]; then
        task='' users=$(list_users)
        [[ ! $users ]] || fail "These containers still use $data:" "$users"
    else
        # If the service ran elsewhere, this node's volume would be out of date.
        task=$(list_users --filter="label=com.docker.swarm.service.name=$1" | sed -n 1p)
        [[ $task ]] || fail "No task of $1 uses $2 on this node. Check both names, such as app_db, and the node."
    fi
    work=$(mktemp --directory "$destination.incomplete-XXXXXX")
    trap 'rm -rf "$work"' EXIT
    cd "$work"
    dump "${@:4}"
    echo "$recipe" > recipe
    sync --file-system .
    mv -T "$work" "$destination"
    [[ ! -e doubts ]] || fail "$(< doubts)" "The backup is in $destination, but has the faults above."
    echo "Saved $destination."
}

prepare() {
    find_data "$1"
    [[ -d $data ]] || fail "This node has no directory $data."
    begin_restore
    work=$data.preparing new=$data.preparing/data arguments=("${@:3}")
    server=restore-$(sha256sum <<< "$data" | cut -c1-12)
    clean_up() { docker rm --force --volumes "$server" &> /dev/null || true; rm -rf "$work"; }
    trap clean_up EXIT
    clean_up
    rm -rf "$data.prepared"
    cd "$2"
    [[ $(cat recipe) == "$recipe" ]] || fail "$2 is not a backup of the recipe $recipe."
    gzip --test ./*.gz
    mkdir --mode=700 "$work" "$new"
    "${TAR[@]}" --extract --same-permissions --file=files.tar.gz --directory="$new"
    [[ ! -e doubts ]] || doubt "$(< doubts)"
    load
    sync --file-system "$new"
    mv -T "$new" "$data.prepared"
    [[ ! -e $work/doubts ]] ||
        fail "$(< "$work/doubts")" "$data.prepared has the faults above. To use it anyway, stop its services and run swap.sh."
    echo "Prepared $data.prepared. Stop the services that use $1, and then run swap.sh."
}

main() {
    recipe=$1
    if [[ ${2:-} == backup && $# -ge 5 ]]; then
        backup "${@:3}"
    elif [[ ${2:-} == prepare && $# -ge 4 ]]; then
        prepare "${@:3}"
    else
        printf '%s\n' "Usage: $0 backup SERVICE VOLUME NEW_DIRECTORY [ARGUMENT]..." \
            "       $0 prepare VOLUME DIRECTORY [SERVER_ARGUMENT]..." >&2
        exit 2
    fi
}
