#!/bin/sh
# Runs in a PostgreSQL container. database.sh describes the actions.
set -eu
[ -z "${POSTGRES_USER_FILE:-}" ] || POSTGRES_USER=$(cat "$POSTGRES_USER_FILE")
[ ! -r "${POSTGRES_PASSWORD_FILE:-}" ] || POSTGRES_PASSWORD=$(cat "$POSTGRES_PASSWORD_FILE")
export PGUSER="${POSTGRES_USER:-postgres}" PGPASSWORD="${PGPASSWORD:-${POSTGRES_PASSWORD:-}}"

sql() { psql -X --no-password --quiet --no-align --tuples-only --set=ON_ERROR_STOP=1 --dbname=template1 "$@"; }
enter_data_directory() {
    directory=$(sql -c 'SHOW data_directory')
    cd "$directory"
}

case $1 in
dump) pg_dumpall --no-password --clean --if-exists --lock-wait-timeout=60000 ;;
inexact)
    sql -c "SELECT datname || chr(9) || 'it allows no connections, so it is left out. Allow them'
        FROM pg_database WHERE NOT datallowconn AND datname <> 'template0'"
    ;;
locations)
    enter_data_directory
    realpath global/pg_control
    realpath pg_wal
    # A dump does not create the directory of a tablespace, wherever that is.
    sql -c "SELECT 'the tablespace ' || spcname FROM pg_tablespace WHERE spcname NOT IN ('pg_default', 'pg_global')"
    ;;
archiver) sql -c "SELECT current_setting('archive_command') WHERE current_setting('archive_mode') <> 'off'" ;;
save-config)
    enter_data_directory
    set --
    for file in *.conf *.d *.crt *.crl *.key *.pem certs ssl; do
        [ ! -e "$file" ] || set -- "$@" "$file"
    done
    [ $# = 0 ] || tar -cf - "$@"
    ;;
load-config)
    enter_data_directory
    tar -xf -
    ;;
# While the official image initialises a volume, a temporary server listens on the socket only.
ready) pg_isready --host=127.0.0.1 ;;
load)
    # The server's own settings must not make the load wait for a standby, or end it.
    export PGOPTIONS='-c client_min_messages=warning -c synchronous_commit=off -c statement_timeout=0'
    PGOPTIONS="$PGOPTIONS -c default_transaction_read_only=off"
    printf '%s\n' "SELECT format('DROP DATABASE %I', datname) FROM pg_database
        WHERE NOT datistemplate AND datname <> 'postgres' \\gexec" | sql
    # The dump begins by dropping and creating every role, which fails for the one that loads it.
    # That role gets its saved password last, because the dump logs in again for each database.
    role=$(sql -c 'SELECT quote_ident(current_user)' | sed 's/[][\\/.*^$+?(){}|]/\\&/g')
    # If sed fails, the load must not pass for a whole one.
    { LC_ALL=C sed -E "
        1,/^\\\\connect /{
            /^(DROP ROLE IF EXISTS|CREATE ROLE) $role;\$/d
            /^ALTER ROLE $role WITH /{h;d;}
        }
        \$G" || kill $$; } | sql --dbname=postgres
    ;;
stop)
    cd "${PGDATA:?}"
    read -r server < postmaster.pid
    kill -INT "$server"
    while kill -0 "$server"; do sleep 1; done
    ;;
esac
