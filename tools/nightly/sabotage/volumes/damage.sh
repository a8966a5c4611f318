#!/bin/bash
set -euo pipefail
cd /var/lib/docker/volumes
find app_{empty,moved,excluded,from-image,dump-lost}/_data -mindepth 1 -delete
rm app_missing/_data/planted app_ignored/_data/planted.tmp
truncate --size=3 app_truncated/_data/planted
echo another > app_changed/_data/planted
chown 0:0 app_owner/_data/planted
chmod 700 app_mode/_data
tar -C .. -xf /srv/backup/first volumes/app_stale volumes/app_dump-stale
# Harmless: new timestamps, an extra file, and a database whose files differ but whose rows do not.
touch app_good/_data/{planted,extra}
sort --reverse --output=app_dump-good/_data/rows app_dump-good/_data/rows
