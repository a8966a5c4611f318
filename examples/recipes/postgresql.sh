#!/bin/bash
. "$(dirname "$0")/common.sh"

dump() {
    user=$(variable POSTGRES_USER)
    PGPASSWORD=${PGPASSWORD:-$(variable POSTGRES_PASSWORD)}
    export PGPASSWORD PGUSER=${user:-postgres}
    run() { docker exec --env=PGUSER --env=PGPASSWORD "$task" "$@"; }
    sql() { run psql -XwAtc "$1" postgres; }
    directory=$(sql 'SHOW data_directory')
    record_server "$directory/PG_VERSION"
    echo "$PGUSER" > superuser
    variable POSTGRES_INITDB_ARGS > initdb-arguments

    closed=$(sql "SELECT datname FROM pg_database WHERE NOT datallowconn AND datname <> 'template0'")
    [[ ! $closed ]] || doubt "The dump lacks these databases, which allow no connections:" "$closed"
    run pg_dumpall --no-password --clean --if-exists --no-tablespaces --lock-wait-timeout=60000 | gzip > dump.gz
    # The dump lacks the settings of ALTER ROLE ALL.
    sql "SELECT format('INSERT INTO pg_catalog.pg_db_role_setting VALUES (0, 0, %L);', setconfig)
        FROM pg_db_role_setting WHERE setdatabase = 0 AND setrole = 0" | gzip > settings.gz
    save_files ! -path "$folder/*" -o -name '*.conf' -o -name '*.crt' -o -name '*.key' -o -name '*.pem'
}

load() {
    [[ $(zcat dump.gz | tail) == *'cluster dump complete'* ]] || fail "The dump is not a whole one from pg_dumpall."
    zgrep -aq '^.connect ' dump.gz || fail "The dump has no databases."
    user=$(< superuser)
    start_server /restore 'pg_isready --host=127.0.0.1' --env=PGDATA=/restore \
        --env=POSTGRES_{USER="$user",DB=postgres,PASSWORD="$(< /proc/sys/kernel/random/uuid)"} \
        --env=POSTGRES_INITDB_ARGS="$(< initdb-arguments) --auth-local=trust"
    # The new server has nothing to drop, and already has the superuser. Any error ends the load.
    zcat dump.gz settings.gz |
        LC_ALL=C sed -E -e '1,/^CREATE ROLE /{/^DROP /d}' -e "1,/^.connect /{/^CREATE ROLE \"?$user\"?;\$/d}" |
        docker exec -i --env=PGOPTIONS='-c default_transaction_read_only=off' "$server" \
            psql -Xq --username="$user" --set=ON_ERROR_STOP=1 postgres > /dev/null
    finish_server
}

main postgresql "$@"
