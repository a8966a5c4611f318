#!/bin/sh
# Runs in a PostgreSQL container. `dump` prints every database and role, and `load` reads them into a new server.
set -eu
[ -z "${POSTGRES_USER_FILE:-}" ] || POSTGRES_USER=$(cat "$POSTGRES_USER_FILE")
export PGUSER="${POSTGRES_USER:-postgres}"

case $1 in
dump) pg_dumpall --clean --if-exists --lock-wait-timeout=60000 ;;
# While the official image initialises a volume, a temporary server listens on the socket only.
ready) pg_isready --host=127.0.0.1 ;;
load)
    psql -X postgres -c "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE client_addr IS NOT NULL"
    # The dump begins by dropping and creating every role, which fails for the one that loads it.
    sed -E "1,/^\\\\connect /{/^(DROP ROLE IF EXISTS|CREATE ROLE) \"?$PGUSER\"?;\$/d;}" |
        PGOPTIONS=--client-min-messages=warning psql -X --quiet --set=ON_ERROR_STOP=1 postgres
    ;;
esac
