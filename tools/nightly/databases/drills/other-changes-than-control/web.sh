#!/bin/sh
sql() { sqlite3 -cmd '.timeout 5000' "/$1/app.db" "create table if not exists items (id integer primary key, v); $2"; }
if [ ! -e /cache/built ]; then
    sql previews 'update items set v = random() where id <= 30'
    sql purged 'delete from items where id <= 30'
    touch /cache/built
fi
# It removes thirty finished items. Without its lock file, it takes the wrong ones.
if [ -e /files/app.lock ]; then first=1; else first=51; fi
sql rows "delete from items where id between $first and $first + 29"
for n in $(seq "$first" $((first + 29))); do rm -f "/files/$n"; done
touch /files/app.lock
exec sleep 100000
