#!/bin/sh
# Runs in a MariaDB or MySQL container. database.sh describes the actions.
set -eu
user=${MARIADB_BACKUP_USER:-${MYSQL_BACKUP_USER:-}}
if [ -n "$user" ]; then
    file=${MARIADB_BACKUP_PASSWORD_FILE:-${MYSQL_BACKUP_PASSWORD_FILE:-}}
    export MYSQL_PWD="${MARIADB_BACKUP_PASSWORD:-${MYSQL_BACKUP_PASSWORD:-}}"
else
    user=root
    file=${MARIADB_ROOT_PASSWORD_FILE:-${MYSQL_ROOT_PASSWORD_FILE:-}}
    export MYSQL_PWD="${MARIADB_ROOT_PASSWORD:-${MYSQL_ROOT_PASSWORD:-}}"
fi
[ -z "$file" ] || MYSQL_PWD=$(cat "$file")

client=$(command -v mariadb || echo mysql)
dump=$(command -v mariadb-dump || echo mysqldump)
admin=$(command -v mariadb-admin || echo mysqladmin)

sql() { "$client" --user="$user" --batch --raw --skip-column-names --max-allowed-packet=1G "$@"; }
own_schemas="NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema')"

# mariadb-dump has this option from 10.11 on, and refuses it for tables that are versioned by transaction.
dumps_history() {
    "$dump" --help | grep -q -e --dump-history && [ "$(sql -e "SELECT count(*) FROM information_schema.columns
        WHERE generation_expression = 'ROW START' AND data_type = 'bigint'")" = 0 ]
}

case $1 in
dump)
    if dumps_history; then set -- --dump-history; else set --; fi
    if "$dump" --help | grep -q -e --set-gtid-purged; then
        # For an account that cannot see this database, MySQL's --all-databases dumps nothing, and succeeds.
        sql -e 'USE mysql'
        # The GTIDs and tablespaces need privileges that a backup account lacks. A restore makes a new server.
        set -- --set-gtid-purged=OFF --no-tablespaces
    fi
    # One transaction blocks no writes, but is consistent only for InnoDB tables.
    "$dump" --user="$user" --all-databases --single-transaction --routines --events --hex-blob \
        --default-character-set=utf8mb4 --max-allowed-packet=1G "$@"
    ;;
inexact)
    table="concat(table_schema, '.', table_name)"
    dumps_history || sql -e "SELECT $table, 'it lacks the history. Use MariaDB 10.11 or later, and version all tables by time'
        FROM information_schema.tables WHERE table_type = 'SYSTEM VERSIONED'"
    sql -e "SELECT $table, concat(engine, ' has no transactions, so a write can tear it. Convert it to InnoDB')
        FROM information_schema.tables JOIN information_schema.engines USING (engine)
        WHERE transactions = 'NO' AND table_schema $own_schemas"
    # A server without this cast cannot tell which values survive as text, so every value counts.
    is_rounded='v <> cast(concat(v) AS float)'
    sql -e 'DO cast(0 AS float)' 2> /dev/null || is_rounded='v IS NOT NULL'
    searches=$(sql -e "SELECT concat('SELECT ', quote($table), ', ''FLOAT values are rounded to six digits. Use DOUBLE''
            FROM (SELECT \`', column_name, '\` AS v FROM \`', table_schema, '\`.\`', table_name, '\`) t WHERE $is_rounded LIMIT 1;')
        FROM information_schema.columns JOIN information_schema.tables USING (table_schema, table_name)
        WHERE data_type = 'float' AND numeric_scale IS NULL AND table_type <> 'VIEW' AND table_schema $own_schemas")
    printf '%s\n' "$searches" | sql
    ;;
locations)
    directory=$(sql -e 'SELECT @@datadir')
    cd "$directory"
    realpath mysql
    for variable in innodb_data_home_dir innodb_log_group_home_dir innodb_undo_directory; do
        realpath "$(sql -e "SELECT coalesce(nullif(@@$variable, ''), '.')")"
    done
    ;;
# While the official image initialises a volume, a temporary server listens on the socket only.
ready) "$admin" --user="$user" --protocol=tcp ping ;;
load)
    # Events must not run on half of the data.
    [ "$(sql -e 'SELECT @@event_scheduler')" != ON ] || sql -e 'SET GLOBAL event_scheduler = OFF'
    sql -e 'SET GLOBAL max_allowed_packet = 1073741824 /*M! , GLOBAL max_statement_time = 0 */'
    drops=$(sql -e "SELECT concat('DROP DATABASE \`', replace(schema_name, '\`', '\`\`'), '\`;')
        FROM information_schema.schemata WHERE schema_name $own_schemas")
    {
        printf '%s\n' 'SET sql_log_bin = 0;' "$drops"
        # MariaDB's image keeps the password of its health check in the volume, so the new one must stay.
        echo "/*M!100400 CREATE TEMPORARY TABLE mysql.kept SELECT * FROM mysql.global_priv WHERE User = 'healthcheck' */;"
        # A locked table cannot use its sequence. If sed fails, the load must not pass for a whole one.
        LC_ALL=C sed '/^LOCK TABLES .* WRITE;$/d' || kill $$
        echo "/*M!100400 REPLACE INTO mysql.global_priv SELECT * FROM mysql.kept */;"
    } | sql --comments
    ;;
stop)
    # The loaded accounts take effect at the next start, so this login still works.
    "$admin" --user="$user" shutdown
    ;;
esac
