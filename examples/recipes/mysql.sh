#!/bin/bash
. "$(dirname "$0")/common.sh"
inexact_sql=$(< "$(dirname "$0")/mysql-inexact.sql")

dump() {
    MYSQL_PWD=${MYSQL_PWD:-$(variable MARIADB_ROOT_PASSWORD)}
    MYSQL_PWD=${MYSQL_PWD:-$(variable MYSQL_ROOT_PASSWORD)}
    export MYSQL_PWD
    client=mysql dumper=(mysqldump --set-gtid-purged=OFF)
    if docker exec "$task" sh -c 'command -v mariadb' > /dev/null; then
        client=mariadb dumper=(mariadb-dump --dump-history)
    fi
    run() { docker exec -i --env=MYSQL_PWD "$task" "$@" --user=root --default-character-set=utf8mb4; }
    sql() { run "$client" --raw --skip-column-names <<< "$1"; }
    directory=$(sql 'SELECT @@datadir')
    record_server "$directory/mysql"
    sql "SELECT @@lower_case_table_names" > lower-case-table-names
    echo "$client" > client

    searches=$(sql "$inexact_sql")
    inexact=$(sql "$searches")
    [[ ! $inexact ]] || doubt "The dump may not be exact:" "$inexact"
    run "${dumper[@]}" --all-databases --single-transaction --routines --events --hex-blob --skip-add-locks \
        --flush-privileges --max-allowed-packet=1G < /dev/null | gzip > dump.gz
    save_files ! -path "$folder/*" -o -name '*.cnf' -o -name '*.pem'
}

load() {
    [[ $(zcat dump.gz | tail) == *'-- Dump completed'* ]] || fail "The dump is not a whole one."
    zgrep -aq '^USE .mysql.;' dump.gz || fail "The dump was made without --all-databases."
    client=$(< client) password=$(< /proc/sys/kernel/random/uuid)
    # Events must not run on half of the data.
    arguments+=(--event-scheduler=OFF --skip-log-bin --max-allowed-packet=1G)
    arguments+=(--lower-case-table-names="$(< lower-case-table-names)")
    start_server /var/lib/mysql ': < /dev/tcp/127.0.0.1/3306' --env=MYSQL_ROOT_PASSWORD="$password"
    # In the dump's own mode, a date such as 2024-02-30 would become 0000-00-00.
    zcat dump.gz | LC_ALL=C sed "/^...40101 SET @OLD_SQL_MODE/s/ZERO'/ZERO,ALLOW_INVALID_DATES'/" |
        MYSQL_PWD=$password docker exec -i --env=MYSQL_PWD "$server" "$client" -uroot --comments --max-allowed-packet=1G
    finish_server
}

main mysql "$@"
