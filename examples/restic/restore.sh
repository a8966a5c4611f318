#!/bin/bash
# Usage: restore.sh prepare SNAPSHOT   rebuild both volumes beside the live data; SNAPSHOT is an ID or `latest`
#        restore.sh swap               once the services have stopped, swap those in, and keep the old data
#        restore.sh discard            remove what was fetched or prepared, and not swapped in
[[ $#:${1:-} =~ ^(2:prepare|1:swap|1:discard)$ ]] || { sed -n '2,4s/^# //p' "$0" >&2; exit 2; }
# shellcheck source=examples/restic/common.sh
. "$(dirname "$0")/common.sh"

for volume in "$DB_VOLUME" "$FILES_VOLUME"; do docker volume create "$volume" > /dev/null; done
db_files=$(path_of "$DB_VOLUME")
files=$(path_of "$FILES_VOLUME")
server=$DB_SERVICE-restore
# The suffixes of the directories beside the live ones, while they are built and once they are ready.
part=restore-part new=restore-new

clean_up() { docker rm --force --volumes "$server" &> /dev/null || true; rm -rf {"$db_files","$files","$work"}.$part; }
discard() { clean_up; rm -rf {"$db_files","$files"}.$new "$work".fetched-*; }

# choose SNAPSHOT: print its time, host and ID. `latest` must not mean another installation's, such as staging's.
choose() {
    [[ $1 == latest ]] || { list_snapshots "$1"; return; }
    all=$(list_snapshots --tag="$DB_SERVICE") || exit
    [[ ${all##*$'\n'} == *" $host "* || $(cut -d' ' -f2 <<< "$all" | sort -u | wc -l) == 1 ]] ||
        fail "$all" "Nothing was changed. The newest snapshot is not this host's, so name one by its ID."
    tail -n 1 <<< "$all"
}

# download DIRECTORY TARGET [ENTRY]: restore a directory of the snapshot, if it or that entry leaves room for the services.
download() {
    bytes=$(restic ls --no-lock --long --recursive "$id" "${3:-$1}" | awk '/^[-d]/ { sum += $4 + 4096 } END { printf "%.0f", sum }')
    ((bytes < $(room_in "${2%/*}"))) || fail "Nothing was changed: ${2%/*} cannot spare $((bytes >> 20)) MiB. Free some space."
    restic restore --no-lock --quiet "$id:$1" --target="$2"
}

fetch() {
    discard
    download "$work" "$work.$part"
    # Snapshots of earlier versions lack these files, and the second line of `server`.
    touch "$work.$part"/{inventory,doubts}
    saved=$(sed -n 2p "$work.$part/server" | grep . || mount_point_of "$FILES_VOLUME")
    download "${saved%/*}/" "$files.$part" "$saved"
    [[ ! -L $files.$part/${saved##*/} ]] || fail "This snapshot has only a link instead of the files of $FILES_VOLUME."
    mv -T "$files.$part/${saved##*/}" "$files.$new"
    mv -T "$work.$part" "$fetched"
}

load() {
    [[ $(tail -n 20 "$fetched/dump.sql") == *'cluster dump complete'* ]] || fail "The dump is not a whole one from pg_dumpall."
    # The new server has this role already. Any other error ends the restore.
    role="\"?$DB_USER\"?;\$"
    LC_ALL=C sed -E "0,/^CREATE ROLE $role/{/^(CREATE ROLE|DROP ROLE IF EXISTS) $role/d}" "$fetched/dump.sql" |
        docker exec -i --env=PGOPTIONS='-c default_transaction_read_only=off -c client_min_messages=warning' "$server" \
            psql -Xq --username="$DB_USER" --set=ON_ERROR_STOP=1 postgres > /dev/null
}

prepare() {
    trap clean_up EXIT
    clean_up
    rm -rf "$db_files.$new"
    check_restic >&2
    mounts=$(LC_ALL=C.UTF-8 findmnt --list --output=TARGET | sed 's,$,/,')
    for path in "$db_files" "$files"; do
        [[ $mounts != *$'\n'"$path"/* ]] ||
            fail "$path is or contains a mount point, which cannot be swapped. Link the volume to a directory within a disk."
    done
    chosen=$(choose "$1")
    read -r time origin id <<< "$chosen"
    [[ $id ]] || fail "The repository has no snapshot '$1' of $DB_SERVICE."
    # This directory stays until its dump has loaded, so that the dump can be corrected.
    fetched=$work.fetched-$id
    if [[ -d $fetched && -d $files.$new ]]; then echo "Loading $fetched/dump.sql again."; else fetch; fi
    cat "$fetched/doubts" >&2
    if list_missing "$fetched" || [[ -s $fetched/closed ]]; then
        [[ $1 != latest ]] || fail "Nothing was changed. The latest snapshot, $id, lacks data, so name one by its ID."
    fi

    read -r image target < "$fetched/server"
    install -d -m 1777 "$db_files.$part"
    reserve=$(($(free_bytes "$db_files.$part") - $(room_in "$db_files.$part")))
    docker run --detach --name="$server" --network=none --no-healthcheck --shm-size=1g --tmpfs=/docker-entrypoint-initdb.d \
        --volume="$db_files.$part:$target:z" --env-file="$fetched/env" --env={POSTGRES_USER="$DB_USER",POSTGRES_DB=postgres} \
        --oom-score-adj=1000 --env=POSTGRES_PASSWORD="$(< /proc/sys/kernel/random/uuid)" "$image" > /dev/null
    until docker exec "$server" pg_isready --quiet --host=127.0.0.1; do
        [[ $(docker ps --quiet --filter "name=$server") ]] || fail "The temporary server ended:" "$(docker logs "$server" 2>&1)"
        sleep 1
    done
    load &
    while sleep 0.2 && kill -0 $! 2> /dev/null; do
        (($(free_bytes "$db_files.$part") > reserve)) || fail "Nothing was changed: the load would fill the disk of $db_files."
    done
    wait $! || fail "The dump does not load. The live data is unchanged, and the files of $FILES_VOLUME are in $files.$new." \
        "Correct $fetched/dump.sql, and run: $0 prepare $id" "To remove both instead, run: $0 discard"
    docker stop -t 900 "$server" > /dev/null
    [[ $(docker wait "$server") == 0 ]] || fail "The temporary server did not shut down cleanly."
    [[ ! -s $fetched/settings.tar ]] || tar -xf "$fetched/settings.tar" --numeric-owner -C "$db_files.$part"

    mv -T "$db_files.$part" "$db_files.$new"
    rm -r "$fetched"
    echo "Prepared snapshot $id, which $origin made at ${time:0:19}."
    echo "To restore it, scale $FILES_SERVICE and $DB_SERVICE to 0 on a manager, and then run: $0 swap"
}

# The database's directory is prepared last and swapped last, so it exists exactly while there is something to swap.
swap() {
    [[ -d $db_files.$new ]] || fail "There is nothing to swap in. First run: $0 prepare SNAPSHOT"
    while users=$(docker ps --format '{{.Names}}' --filter=volume={"$DB_VOLUME","$FILES_VOLUME"}) || exit; [[ $users ]]; do
        ((SECONDS < 60)) || fail "Nothing was changed. Stop the services of these containers first:" "$users"
        sleep 1
    done
    sync
    for path in "$files" "$db_files"; do
        [[ ! -d $path.$new ]] || mv --verbose -T --backup=simple --suffix=".kept-$(date +%Y%m%d-%H%M%S)" "$path.$new" "$path"
    done
    echo "Restored. Scale $DB_SERVICE and $FILES_SERVICE to 1 on a manager."
}

"$@"
