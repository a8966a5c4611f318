#!/bin/sh
# Runs in a MariaDB container. `dump` prints every database and account, and `load` reads them into a new server.
set -eu
file=${MARIADB_ROOT_PASSWORD_FILE:-${MYSQL_ROOT_PASSWORD_FILE:-}}
export MYSQL_PWD="${MARIADB_ROOT_PASSWORD:-${MYSQL_ROOT_PASSWORD:-}}"
[ -z "$file" ] || MYSQL_PWD=$(cat "$file")

case $1 in
# One transaction blocks no writes, but is consistent only for InnoDB tables.
dump) mariadb-dump --user=root --all-databases --single-transaction --routines --events --hex-blob --max-allowed-packet=1G ;;
# While the official image initialises a volume, a temporary server listens on the socket only.
ready) mariadb-admin --user=root --protocol=tcp ping ;;
load)
    {
        # The official image keeps the password of its health check in the volume, so the new one must stay.
        echo "CREATE TEMPORARY TABLE mysql.kept SELECT * FROM mysql.global_priv WHERE User = 'healthcheck';"
        cat
        echo "REPLACE INTO mysql.global_priv SELECT * FROM mysql.kept; FLUSH PRIVILEGES;"
    } | mariadb --user=root --max-allowed-packet=1G
    ;;
esac
