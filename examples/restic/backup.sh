#!/bin/bash
# Save a dump and a volume in one snapshot. Run it as root on their node. See README.md.
# Usage: backup.sh [--accept-missing=VOLUME]...
# shellcheck source=examples/restic/common.sh
. "$(dirname "$0")/common.sh"

trap 'rm -f "$work/dump.sql"' EXIT
rm -f "$work/dump.sql"

# task_of SERVICE VOLUME: if the service ran elsewhere, this node's volume would be out of date.
task_of() {
    docker ps --quiet --filter "label=com.docker.swarm.service.name=$1" --filter "volume=$2" | xargs | grep -xE '\w+' ||
        fail "Nothing was saved: this node must run exactly one task of $1, with the volume $2."
}
task_of "$FILES_SERVICE" "$FILES_VOLUME" > /dev/null
db=$(task_of "$DB_SERVICE" "$DB_VOLUME")
db_files=$(path_of "$DB_VOLUME")
files=$(path_of "$FILES_VOLUME")
[[ $(find "$db_files" -maxdepth 3 -name postmaster.pid) ]] || fail "Nothing was saved: no PostgreSQL runs on $DB_VOLUME."

# Nothing in `doubts` keeps the rest from being saved.
check_restic > "$work/doubts"
# Servers are known by their file names, and SQLite and Redis files by their first bytes. A file may vanish meanwhile.
live=$(find "$files" -type f ! -path "$NOT_LIVE" -exec head --verbose --bytes=16 {} + | tr -d '\0' |
    LC_ALL=C sed -nE -e '/^==> .* <==$/{s/^==> | <==$//g; h; /\/(pg_control|ibdata1|WiredTiger|[^/]*\.aof)$/p; d}' \
        -e '/^(SQLite format 3|REDIS[0-9]{4}|VALKEY[0-9]{3})/{g; p}') || true
[[ ! $live ]] || printf '%s\n' "These files belong to a database, and a live copy can be corrupt:" "$live" \
    "Move the database to another volume, and dump it. If no program writes to them, set NOT_LIVE." >> "$work/doubts"

sql() { docker exec "$db" psql -XAt --username="$DB_USER" --no-password --command="$1" template1; }
sql "SELECT datname FROM pg_database WHERE NOT datallowconn AND datname <> 'template0'" > "$work/closed"
[[ ! -s $work/closed ]] || printf '%s\n' "The dump lacks these databases, which allow no connections:" "$(< "$work/closed")" \
    "Use CONNECTION LIMIT 0 instead of ALLOW_CONNECTIONS false." >> "$work/doubts"

# The dump comes first, so that each of its rows has its file. The rest lets a restore start the same server.
# Without --clean, it lacks the owner, grants and settings of the databases `postgres` and `template1`.
room=$(room_in "$work") status=0
docker exec "$db" pg_dumpall --clean --if-exists --no-tablespaces --username="$DB_USER" --no-password \
    --lock-wait-timeout=60000 | head --bytes="$room" > "$work/dump.sql" || status=$?
(($(stat --format=%s "$work/dump.sql") < room)) ||
    fail "Nothing was saved: the dump needs more than the $((room >> 20)) MiB that $work can spare. Free some space."
((status == 0)) || fail "Nothing was saved: the dump failed."
# It always lacks those of ALTER ROLE ALL, and those in the server's files.
sql "SELECT format('INSERT INTO pg_db_role_setting VALUES (0, 0, %L);', setconfig)
    FROM pg_db_role_setting WHERE setdatabase = 0 AND setrole = 0" >> "$work/dump.sql"
(cd "$db_files" && find . -maxdepth 3 -regextype egrep -regex '.*(\.(conf|d|crl|crt|key|pem)|/certs|/ssl)' -prune -print0 |
    tar -cf "$work/settings.tar" --null --files-from=-)
docker exec "$db" env | sed -nE '/^(PGDATA|POSTGRES_INITDB_ARGS|POSTGRES_HOST_AUTH_METHOD|LANG|TZ)=/p' > "$work/env"
docker inspect --format "{{.Config.Image}} {{range .Mounts}}{{if eq .Name \"$DB_VOLUME\"}}{{.Destination}}{{end}}{{end}}" \
    "$db" > "$work/server"
echo "$files" >> "$work/server"

# The database has data if any table has a row. A snapshot without an inventory counts as having had both kinds.
previous=$(list_snapshots --tag="$DB_SERVICE" |
    awk -v host="$host" '{ any = $3 } $2 == host { own = $3 } END { print (own != "" ? own : any) }')
{
    [[ ! $(sed -n '/^COPY .* FROM stdin;$/{n; /^\\\.$/!{=; q}}' "$work/dump.sql") ]] || echo "$DB_VOLUME this"
    find "$files" -type f -printf "$FILES_VOLUME this\n" -quit
} > "$work/inventory"
if [[ $previous ]]; then
    before=$(restic dump --no-lock "$previous" "$work/inventory" 2> /dev/null) ||
        before=$(printf '%s this\n' "$DB_VOLUME" "$FILES_VOLUME")
    while read -r volume id; do
        [[ ! $volume || " $* " == *" --accept-missing=$volume "* ]] || grep -qFx "$volume $id" "$work/inventory" ||
            echo "$volume ${id/this/$previous}" >> "$work/inventory"
    done <<< "$before"
fi

restic unlock --quiet
# restic also stores a snapshot that it could not read in full, so the tag that restore.sh looks for comes afterwards.
id=$(restic backup --quiet --json --tag="$DB_SERVICE-incomplete" "$work" "$files" | grep -oP '"snapshot_id":"\K\w+')
restic tag --quiet --set="$DB_SERVICE" "$id" > /dev/null
restic check --quiet --read-data-subset=5%
cat "$work/doubts" >&2
! list_missing "$work" || fail "The snapshot is saved, but data has gone missing, so no snapshot was removed." \
    "Once you have restored it, or if that is intended, run: $0 --accept-missing=VOLUME"
[[ ! -s $work/doubts ]] || fail "The snapshot is saved, but with the faults above, so no snapshot was removed."
restic forget --quiet --host="$host" --tag="$DB_SERVICE"{,-incomplete} --group-by=host,paths,tags --keep-within="$KEEP" --prune
echo "Saved $DB_SERVICE and $FILES_VOLUME."
