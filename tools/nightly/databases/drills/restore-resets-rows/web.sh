#!/bin/sh
# It notes each start in two rows and two files. Then it keeps updating one setting, in the column that all settings use.
until psql -c 'update workers set started = now()'; do sleep 1; done
mkdir -p /files/run
date +%s%N > /files/run/started
echo $$ > /files/run/web.pid
while sleep 1; do psql -c "update settings set value = now() where key = 'heartbeat'"; done
