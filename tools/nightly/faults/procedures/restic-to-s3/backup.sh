#!/bin/bash
set -euo pipefail
exec 9> /run/backup.lock
flock --nonblock 9
# restic retries a failed request for many minutes.
limited() { timeout --foreground --signal=KILL 30 "$@"; }
start() { docker service scale --detach app_web=1; }
# A signal can also arrive during the trap, and end its command.
trap 'trap "" INT TERM; start || start' EXIT
limited restic unlock
docker service scale --detach app_web=0
while docker ps -q -f name=app_web | grep -q .; do sleep 0.2; done
cd /var/lib/docker/volumes/app_site
limited restic backup --quiet _data
