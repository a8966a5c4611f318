#!/bin/sh
until psql -c 'update workers set started = now()'; do sleep 1; done
while sleep 1; do psql -c 'update workers set seen = now(); update users set seen = now() where id = 1'; done
