#!/bin/bash
# What `verify --drill` does, without any checks or isolation: boot, deploy, copy the backup in, and restore it.
#
#   bare.sh BACKUP LAB-DIRECTORY SWARMDRILL...
#
# LAB-DIRECTORY is that of the default lab, and SWARMDRILL the command that boots and removes it.
set -euo pipefail
backup=$1
lab=$2
shift 2
swarmdrill=("$@")
here=$(dirname "$0")

trap '"${swarmdrill[@]}" down' EXIT
"${swarmdrill[@]}" up --managers=1
node=$(docker ps --filter "label=swarmdrill.directory=$lab" --format '{{.Names}}' | grep 'manager1$')
docker save cases/pg:1 | docker exec --interactive "$node" docker load
docker exec --interactive "$node" docker stack deploy --resolve-image=never -c - app < "$here/stack.yml"
# The image's temporary server, which initialises the database, does not listen on TCP.
docker exec --interactive "$node" timeout 200 bash << 'END'
until docker exec "$(docker ps -qf name=app_db)" pg_isready -h 127.0.0.1; do sleep 0.5; done &> /dev/null
END
tar -cC "$backup/manager1" . | docker exec --interactive "$node" sh -c 'mkdir /srv/backup && tar -xC /srv/backup'
docker exec "$node" bash -c "$(< "$here/restore.sh")"
