#!/bin/bash
# recipes.sh seed|back_up|restore
set -euo pipefail

inside() { docker exec "$(docker ps --quiet --filter "name=app_$1")" "${@:2}"; }
pg() { inside pg env PGPASSWORD=only-for-the-lab psql -q -h 127.0.0.1 -U postgres postgres -c "$1"; }
maria() { inside maria mariadb -uroot -ponly-for-the-lab shop -e "$1"; }
mongo() { inside mongo mongo --quiet -u root -p only-for-the-lab --authenticationDatabase admin shop --eval "$1"; }

seed() {
    until pg 'select 1' && inside maria healthcheck.sh --connect && mongo 1; do sleep 2; done &> /dev/null
    pg "create table orders (id serial primary key, item text); insert into orders (item) select generate_series(1, 50)"
    maria "create table orders (id serial, item text); insert into orders (item) select seq from seq_1_to_50"
    mongo "db.orders.insertMany(Array.from({length: 50}, (_, n) => ({item: n})))"
    inside redis redis-cli eval "for n = 1, 50 do redis.call('hset', 'order:' .. n, 'item', n) end" 0
    inside notes sqlite3 -cmd '.timeout 5000' /data/app.db "insert into notes (body) select * from generate_series(1, 50)"
    inside notes sh -c 'mkdir /files/photos; seq 100 | tee /files/photos/a > /files/photos/b'
}

for_all() {
    for name in pg maria redis mongo; do bash service-data.sh "$1" app_$name /srv/backup/$name.gz; done
    bash service-data.sh "$1" app_notes /srv/backup/notes.gz --sqlite=/data/app.db
    bash service-data.sh "$1" app_notes /srv/backup/files.gz --mount=/files
}

back_up() {
    rm -f /srv/backup/*.gz
    for_all save
}

restore() {
    for_all restore
    docker service scale --detach app_{pg,maria,redis,mongo,notes}=1
}

"$1"
