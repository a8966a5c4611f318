#!/bin/bash
# Usage: cases.sh CASE [ARGUMENT]. Runs as root on a lab's only node, and erases its services and volumes.
# Beside this file are the scripts, as VERSION/swarm-backup and VERSION/restic. This checkout's version is `current`.
# shellcheck disable=SC2016,SC2317
set -eEuo pipefail
exec 2>&1 < /dev/null
trap 'echo "failed in line $LINENO: $BASH_COMMAND"' ERR
cd "$(dirname "$0")"
[[ $PWD == /opt/supplied-backups ]] || { echo "Run this through test_supplied_backups.py."; exit 2; }
VOLUMES=/var/lib/docker/volumes
export RESTIC_REPOSITORY=/srv/repository RESTIC_PASSWORD=lab

await() {
    for _ in {1..120}; do "$@" &> /dev/null && return; sleep 1; done
    "$@"
}
task() { docker ps -qf "label=com.docker.swarm.service.name=$1" | grep .; }
has_no_container() { [[ ! $(docker ps -aq "$@") ]]; }
equal() { [[ $1 == "$2" ]] || { echo "expected '$2', but got '$1'"; return 1; }; }
# exits STATUS COMMAND...: the output is kept in the file `said`.
exits() {
    local status=0
    "${@:2}" &> said || status=$?
    cat said
    equal "$status" "$1"
}
newest() { restic snapshots --json | jq -r last.short_id; }
snapshot_count() { restic snapshots --json | jq length; }
fill() { for directory; do mkdir -p "$directory"; date | tee "$directory"/{a,b,c} > /dev/null; done; }
has_files() { await task "$1"; equal "$(docker exec "$(task "$1")" ls "${2:-/data}" | xargs)" 'a b c'; }
remove() { docker service rm "$1"; await has_no_container -f "label=com.docker.swarm.service.name=$1"; }

# create NAME IMAGE OPTION...
create() {
    docker service create -dq --no-resolve-image --endpoint-mode=dnsrr --restart-delay=1s --name "$1" "${@:3}" "$2"
    await task "$1"
}

start_afresh() {
    docker service ls -q | xargs -r docker service rm
    await has_no_container
    find $VOLUMES -maxdepth 2 -name _data -type l -delete  # Docker removes no linked volume
    docker volume ls -q | xargs -r docker volume rm
    umount /srv/data/{disk,写真} 2> /dev/null || true
    rm -rf /srv/data /var/log/app /var/lib/docker/{data,swarm-restore} /var/lib/{restic,swarm}-backup "$RESTIC_REPOSITORY"
    restic init --quiet
}

# cold VERSION SCRIPT ARGUMENT...: this node is also the administrator's host. Only the newest backup is retained.
cold() {
    cat > "$1/swarm-backup/backup.conf" <<END
NODES=($HOSTNAME) SSH_OPTIONS=() RETENTION=(--keep-last=1) STACK_FILES=() EXCLUDE=(${EXCLUDED:-}) DISPOSABLE_VOLUMES=()
MAX_DOWNTIME=15min START_SECONDS=180 WORK_DIR=/var/lib/swarm-backup
ssh() { bash -c "\$2"; }
END
    bash "$1/swarm-backup/$2.sh" "${@:3}"
}

cold_backup_saves_or_names_every_directory() {
    local bind=type=volume,volume-opt=type=none,volume-opt=o=bind name
    fill /var/lib/docker/data/wiki /var/log/app /srv/data/{external,declared,linked}
    docker volume create -o type=none -o o=bind -o device=/srv/data/external external
    docker volume create linked
    rmdir $VOLUMES/linked/_data
    ln -s /srv/data/linked $VOLUMES/linked/_data
    create app nginx --mount=type=bind,{src=/var/lib/docker/data/wiki\,dst=/wiki,src=/var/log/app\,dst=/logs} \
        --mount={src=external\,dst=/external,src=linked\,dst=/linked} \
        --mount=$bind,volume-opt=device=/srv/data/declared,src=declared,dst=/declared \
        --mount=type=bind,{src=/usr/include\,dst=/headers\,ro,src=/run/docker.sock\,dst=/docker.sock}
    exits 1 cold current backup
    tail -n 1 said | grep -F ': /var/log/app. '

    # A new machine has no volumes, and Docker has no record of their options.
    systemctl stop docker.socket docker
    findmnt -lno TARGET | { grep "^$VOLUMES/" || true; } | xargs -r umount
    rm -rf "${VOLUMES:?}"/* /srv/data /var/lib/docker/{data,swarm,containers/*}
    systemctl start docker.socket docker
    exits 0 cold current restore --yes
    for name in wiki external declared linked; do has_files app /$name; done

    EXCLUDED=/var/log/app exits 0 cold current backup
    equal "$(restic dump latest "/nodes/$HOSTNAME/paths" | grep /srv | xargs)" "$(echo /srv/data/{declared,external,linked})"
}

cold_backup_notices_a_removed_volume() {
    local good
    create web nginx --mount=src=uploads,dst=/data
    fill $VOLUMES/uploads/_data
    exits 0 cold current backup
    good=$(newest)
    remove web
    docker volume rm uploads
    exits 1 cold current backup
    grep -F "$good: $HOSTNAME:$VOLUMES/uploads" said
    equal "$(snapshot_count)" 2

    exits 1 cold current restore --yes
    grep -F "$good" said
    exits 0 cold current restore --yes "$good"
    has_files web
    exits 0 cold current backup "--accept-missing=$HOSTNAME:$VOLUMES/uploads"
    equal "$(snapshot_count)" 1
}

cold_backup_covers_stopped_services_and_other_containers() {
    local rescued template='/srv/data/{{.Task.Slot}}'
    rescued=$(docker volume create)
    fill /srv/data/1 "$VOLUMES/$rescued/_data"
    create slots nginx "--mount=type=bind,src=$template,dst=/data"
    docker service create -dq --no-resolve-image --name=idle --replicas=0 "--mount=src=$rescued,dst=/data" nginx
    docker run -d --name=deaf --restart=always --stop-timeout=1 --stop-signal=TERM -v deaf:/data --entrypoint=sleep nginx 999
    docker run -d --name=willing -v willing:/data nginx
    exits 1 cold current backup
    docker rm -f deaf willing
    equal "$(restic dump latest /killed)" deaf
    equal "$(restic dump latest /unsaved)" ''
    equal "$(restic dump latest /inventory | grep -cE "/srv/data/1$|$rescued$")" 2

    docker service scale -d slots=0
    await has_no_container -f label=com.docker.swarm.service.name=slots -f status=running
    exits 1 cold current backup '--accept-missing=*'
    equal "$(restic dump latest /unsaved)" "$template"
}

cold_backup_notices_a_server_that_never_gets_the_signal() {
    local server='sh -c "trap \"exit 143\" TERM; sleep 999 & wait"' name
    local -A scripts=([wrapped]="$server; true" [direct]="exec $server" [idle]='sleep 999; true')
    for name in "${!scripts[@]}"; do
        docker service create -dq --no-resolve-image --name="$name" --init --mount="src=$name,dst=/data" --stop-signal=TERM \
            --entrypoint=sh nginx -c "${scripts[$name]}"
        await task "$name"
    done
    exits 1 cold current backup
    equal "$(restic dump latest /killed)" wrapped
}

cold_backup_notices_a_writer_outside_docker() {
    fill /srv/data/wiki
    head -c 20M /dev/zero > /srv/data/wiki/a
    create web nginx --mount=type=bind,src=/srv/data/wiki,dst=/data
    exits 0 cold current backup
    timeout 300 bash -c 'while sleep 0.001; do echo >> /srv/data/wiki/a; done' &> /dev/null &
    trap 'kill $!' EXIT
    exits 1 cold current backup
    grep -F srv/data/wiki/a said
    equal "$(restic dump latest /changed)" "$HOSTNAME"
    equal "$(snapshot_count)" 2
    has_files web
}

cold_restore_refuses_a_link_that_leads_elsewhere() {
    fill /srv/data/first
    ln -s first /srv/data/wiki
    create web nginx --mount=type=bind,src=/srv/data/wiki,dst=/data
    exits 0 cold current backup
    mkdir /srv/data/second
    ln -sfT second /srv/data/wiki
    exits 1 cold current restore --yes
    grep -F /srv/data/first said
    ln -sfT first /srv/data/wiki
    rm /srv/data/first/*
    exits 0 cold current restore --yes
    has_files web
}

cold_restore_leaves_an_excluded_directory_alone() {
    fill /srv/data/shop/static
    mkdir /srv/data/shop/media
    create web nginx --mount=type=bind,src=/srv/data/shop/media,dst=/data
    create proxy nginx --mount=type=bind,src=/srv/data/shop,dst=/www,ro
    EXCLUDED=/srv/data/shop/media exits 0 cold current backup
    fill /srv/data/shop/media
    rm /srv/data/shop/static/a
    exits 0 cold current restore --yes
    has_files web
    has_files proxy /www/static
}

cold_backup_of_an_earlier_version() {
    local old
    fill /srv/data/wiki
    create web nginx --mount=src=uploads,dst=/data --mount=src=unused,dst=/unused --mount=type=bind,src=/srv/data/wiki,dst=/wiki
    fill $VOLUMES/uploads/_data
    exits 0 cold "$1" backup
    old=$(newest)
    rm $VOLUMES/uploads/_data/* /srv/data/wiki/*
    remove web
    exits 0 cold current restore --yes
    has_files web
    has_files web /wiki

    rm $VOLUMES/uploads/_data/*
    exits 1 cold current backup
    equal "$(grep -F "$old" said | grep -o '\S*$')" "$HOSTNAME:$VOLUMES/uploads"
}

# hot VERSION SCRIPT ARGUMENT...: examples/restic, which retains only the newest snapshot here.
hot() {
    printf '%s\n' "export RESTIC_REPOSITORY=$RESTIC_REPOSITORY" 'unset RESTIC_PASSWORD_FILE' >> "$1/restic/backup.conf"
    sed -i 's/--keep-within="$KEEP"/--keep-last=1/' "$1/restic/backup.sh"
    "$1/restic/$2.sh" "${@:3}"
}
sql() { docker exec "$(task app_db)" psql -XqAt -v ON_ERROR_STOP=1 -d postgres -U "${2:-postgres}" -c "$1"; }
database_is_ready() { docker exec "$(task app_db)" pg_isready --host=127.0.0.1; }
start_example() {
    create app_web nginx --mount=src=app_uploads,dst=/data
    create app_db "${IMAGE:-cases/pg:1}" -e POSTGRES_PASSWORD=lab --mount="src=app_pgdata,dst=${TARGET:-/var/lib/postgresql/data}"
    await database_is_ready
}
stop_example() { remove app_web; remove app_db; }
fill_example() { sql 'CREATE TABLE orders AS SELECT generate_series(1, 500)'; fill $VOLUMES/app_uploads/_data; }
example_has_its_data() { has_files app_web; equal "$(sql 'SELECT count(*) FROM orders')" 500; }
restore_example() { exits 0 hot current restore prepare "$1"; stop_example; exits 0 hot current restore swap; start_example; }
link_volume() {
    mkdir -p "${2%/*}"
    mv "$VOLUMES/$1/_data" "$2"
    ln -s "$2" "$VOLUMES/$1/_data"
}

example_follows_links() {
    local target
    start_example
    fill_example
    exits 0 hot current backup
    stop_example
    link_volume app_uploads '/srv/data/my uploads'
    link_volume app_pgdata /srv/data/rows
    fill '/srv/data/my uploads.new'
    start_example
    exits 0 hot current backup
    rm '/srv/data/my uploads'/*
    sql 'DELETE FROM orders'
    restore_example latest
    example_has_its_data
    [[ -L $VOLUMES/app_uploads/_data && -L $VOLUMES/app_pgdata/_data && -e '/srv/data/my uploads.new/a' ]]

    # A mount point cannot be swapped, which must show before a service is stopped.
    mkdir /srv/data/disk /srv/data/写真
    mount -t tmpfs disk /srv/data/disk
    mount -t tmpfs disk /srv/data/写真
    for target in /srv/data/disk /srv/data /srv/data/写真; do
        ln -sfT $target $VOLUMES/app_uploads/_data
        LC_ALL=C exits 1 hot current restore prepare latest
        grep -F "$target " said
    done

    # A new machine has no links.
    stop_example
    rm $VOLUMES/app_{uploads,pgdata}/_data
    docker volume rm app_uploads app_pgdata
    exits 0 hot current restore prepare latest
    exits 0 hot current restore swap
    start_example
    example_has_its_data
}

describe_settings() {
    sql "SELECT count(*), current_setting('timezone'), current_setting('work_mem'), current_setting('lock_timeout')
        FROM orders" shop
    sql "SELECT pg_get_userbyid(datdba), ARRAY(SELECT unnest(datacl)::text COLLATE \"C\" ORDER BY 1)
        FROM pg_database WHERE datname = 'postgres'"
    sql "SELECT auth_method FROM pg_hba_file_rules WHERE user_name = '{guest}'"
}

example_keeps_the_settings() {
    local expected='500|UTC-9|9MB|9s shop|{=T/shop,shop=CTc/shop} reject'
    [[ ${1:-} != pg18 ]] || local IMAGE=cases/pg18:1 TARGET=/var/lib/postgresql
    start_example
    sql "CREATE ROLE shop LOGIN; ALTER DATABASE postgres OWNER TO shop; REVOKE CONNECT ON DATABASE postgres FROM public;
        ALTER DATABASE postgres SET search_path = store, public; ALTER DATABASE postgres SET timezone = 'UTC-9'"
    sql 'CREATE SCHEMA store; CREATE TABLE store.orders AS SELECT generate_series(1, 500)' shop
    sql "ALTER ROLE ALL SET lock_timeout = '9s'"
    docker exec -u postgres "$(task app_db)" mkdir /tmp/space
    sql "CREATE TABLESPACE space LOCATION '/tmp/space'"
    sql 'ALTER TABLE store.orders SET TABLESPACE space'
    sql 'CREATE DATABASE frozen'
    docker exec "$(task app_db)" psql -U postgres frozen -c 'CREATE TABLE kept AS SELECT 1'
    sql 'ALTER DATABASE frozen SET default_transaction_read_only = on'
    sql "ALTER SYSTEM SET work_mem = '9MB'"
    echo 'host all guest all reject' >> "$(find $VOLUMES/app_pgdata -name pg_hba.conf)"
    sql 'SELECT pg_reload_conf(), pg_sleep(1)'
    equal "$(describe_settings | xargs)" "$expected"
    exits 0 hot current backup
    restore_example latest
    equal "$(describe_settings | xargs)" "$expected"
}

example_notices_removed_volumes() {
    local good
    start_example
    exits 0 hot current backup
    exits 0 hot current backup  # what was always empty is no loss
    fill_example
    exits 0 hot current backup
    good=$(newest)
    stop_example
    docker volume rm app_uploads app_pgdata
    start_example
    sql 'CREATE TABLE orders (id int)'
    exits 1 hot current backup
    equal "$(grep -F "$good" said | cut -d' ' -f1 | xargs)" 'app_pgdata app_uploads'

    # New data is no acceptance, and each volume needs its own.
    touch $VOLUMES/app_uploads/_data/new
    exits 1 hot current backup --accept-missing=app_pgdata
    equal "$(grep -F "$good" said | cut -d' ' -f1)" app_uploads
    equal "$(snapshot_count)" 3

    exits 1 hot current restore prepare latest
    exits 1 hot current restore swap
    restore_example "$good"
    example_has_its_data
    exits 0 hot current backup --accept-missing=app_uploads
    exits 0 hot current backup
    equal "$(snapshot_count)" 1
}

example_names_what_it_cannot_save() {
    local files=$VOLUMES/app_uploads/_data name good
    local -A beginnings=(
        ['no extension']='SQLite format 3\0\x10\0' [snapshot]='REDIS0011\xfa' [log.1.incr.aof]='*2\r\n'
        [pg_control]='\x01' [ibdata1]='\0' [WiredTiger]='WiredTiger\n'
    )
    start_example
    printf '\xd0\xcf\x11\xe0' > $files/Thumbs.db
    echo 'About the SQLite format 3' > $files/notes.txt
    exits 0 hot current backup

    sql 'CREATE DATABASE archive ALLOW_CONNECTIONS false'
    exits 1 hot current backup
    grep -Fx archive said
    exits 1 hot current restore prepare latest
    grep -Fx archive said
    sql 'ALTER DATABASE archive ALLOW_CONNECTIONS true CONNECTION LIMIT 0'

    mkdir "$files/my exports"
    for name in "${!beginnings[@]}"; do
        printf %b "${beginnings[$name]}" > "$files/my exports/$name"
        exits 1 hot current backup
        grep -Fx "$files/my exports/$name" said
    done
    equal "$(snapshot_count)" 8
    exits 0 hot current restore prepare latest
    grep -Fx "$files/my exports/no extension" said
    diff -r "$files" "$files.restore-new"
    echo "NOT_LIVE='*/my exports/*'" >> current/restic/backup.conf
    exits 0 hot current backup
    good=$(newest)

    # restic exits 3 if it has stored a snapshot without being able to read every file.
    mkdir -p failing
    printf '%s\n' '#!/bin/sh' "$(command -v restic)"' "$@" || exit' '[ "$1" != backup ] || exit 3' > failing/restic
    chmod +x failing/restic
    PATH=$PWD/failing:$PATH exits 3 hot current backup
    equal "$(restic snapshots --json --tag=app_db | jq -r '.[].short_id')" "$good"

    printf '%s\n' '#!/bin/sh' '[ "$1" != version ] || exec echo restic 0.14.0' "exec $(command -v restic)"' "$@"' > failing/restic
    PATH=$PWD/failing:$PATH exits 1 hot current backup
    grep -F 'restic 0.18' said

    remove app_web
    exits 1 hot current backup
    grep -F 'exactly one task of app_web' said
    equal "$(snapshot_count)" 3
}

example_takes_a_corrected_dump() {
    local dump
    start_example
    fill_example
    sql "CREATE FUNCTION fold(text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT lower(\$1)';
        CREATE FUNCTION search_key(text) RETURNS text IMMUTABLE LANGUAGE sql AS 'SELECT fold(trim(\$1))';
        CREATE TABLE customers AS SELECT 'Ada' AS name; CREATE INDEX ON customers (search_key(name))"
    exits 0 hot current backup
    exits 1 hot current restore prepare latest
    diff -r $VOLUMES/app_uploads/_data{,.restore-new}
    dump=$(grep -oP 'Correct \K[^,]+' said)
    exits 1 hot current restore swap

    cp "$dump" whole.sql
    sed -i '/^COPY public.orders/,$d' "$dump"
    exits 1 hot current restore prepare latest
    grep -F 'not a whole one' said
    sed "s/set_config('search_path', ''/set_config('search_path', 'public'/" whole.sql > "$dump"
    rm $VOLUMES/app_uploads/_data/*
    sql 'DELETE FROM orders'
    restore_example latest
    example_has_its_data
    [[ ! -e $dump ]]
}

no_dump_runs() { equal "$(sql "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'pg_dump'")" 0; }

example_never_fills_the_disk() {
    local disk=/srv/data/disk
    mkdir -p $disk
    mount -t tmpfs -o size=400M disk $disk
    mkdir $disk/{work,rows}
    ln -s $disk/work /var/lib/restic-backup
    docker volume create app_pgdata
    rmdir $VOLUMES/app_pgdata/_data
    ln -s $disk/rows $VOLUMES/app_pgdata/_data
    start_example
    fill_example
    # A dump holds long texts uncompressed.
    sql "CREATE TABLE documents AS SELECT repeat('lorem ipsum ', 20000) FROM generate_series(1, 500)"
    exits 0 hot current backup
    [[ ! -e $disk/work/app_db/dump.sql ]]
    fallocate -l $(($(df -B1 --output=avail $disk | tail -n 1) - 100000000)) $disk/other
    (while sleep 0.02; do df -m --output=avail $disk | tail -n 1; done > free) &
    trap 'kill $!' EXIT
    exits 1 hot current backup
    grep -F 'can spare' said
    exits 1 hot current restore prepare latest
    grep -F 'cannot spare' said
    await no_dump_runs

    # A small dump can need much room once it is loaded.
    sql 'DROP TABLE documents; CREATE MATERIALIZED VIEW report AS SELECT generate_series(1, (SELECT (count(*) - 500) * 1000000 FROM orders))'
    sql 'INSERT INTO orders SELECT generate_series(1, 20)'
    rm $disk/other
    exits 0 hot current backup
    fallocate -l $(($(df -B1 --output=avail $disk | tail -n 1) - 200000000)) $disk/other
    exits 1 hot current restore prepare latest
    grep -F 'would fill the disk' said
    (($(sort -n free | head -n 1) > 20))
    exits 0 hot current restore discard
    equal "$(cd $disk && echo * work/*.* $VOLUMES/app_uploads/*)" "other rows work work/app_db.lock $VOLUMES/app_uploads/_data"
    sql 'INSERT INTO orders VALUES (1); CHECKPOINT'
    stop_example
    rm /var/lib/restic-backup
}

example_keeps_hosts_apart() {
    local own
    start_example
    fill_example
    RESTIC_HOST=former-name exits 0 hot current backup
    exits 0 hot current restore prepare latest
    exits 0 hot current backup
    own=$(newest)
    sql 'DELETE FROM orders WHERE generate_series > 3'
    RESTIC_HOST=staging exits 0 hot current backup
    exits 1 hot current restore prepare latest
    grep -F "$HOSTNAME $own" said
    exits 1 hot current restore swap
    exits 1 hot current restore prepare 0123abcd
    restore_example "$own"
    example_has_its_data
}

example_snapshot_with_an_inventory() {
    start_example
    fill_example
    exits 0 hot "$1" backup
    rm $VOLUMES/app_uploads/_data/*
    sql 'DELETE FROM orders'
    restore_example latest
    example_has_its_data
    exits 0 hot current backup
    equal "$(snapshot_count)" 1
}

example_snapshot_of_an_earlier_version() {
    local old
    start_example
    fill_example
    exits 0 hot "$1" backup
    old=$(newest)
    rm $VOLUMES/app_uploads/_data/*
    sql 'DELETE FROM orders'
    exits 1 hot current backup
    stop_example
    link_volume app_uploads /srv/data/uploads
    start_example
    restore_example "$old"
    example_has_its_data

    # That version saves only the link.
    exits 0 hot "$1" backup
    exits 1 hot current restore prepare latest
    grep -F app_uploads said
}

start_afresh > /dev/null
"$@"
echo "$1 passed"
