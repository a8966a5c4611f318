#!/bin/bash
# backup.sh PART: save one part of the shop as a restic snapshot with that tag.
set -euo pipefail
part=$1
staging=$(mktemp -d -p /var/tmp)
trap 'rm -rf "$staging"' EXIT
# restic retries a full or unreachable repository for many minutes. On SIGINT, it removes its lock.
limited() { timeout --foreground --signal=INT --kill-after=10 "${BACKUP_TIMEOUT:-6h}" "$@"; }
save() { (cd "$1" && limited restic backup --quiet --tag="$part" .); }

case $part in
swarm)
    # Docker is down only for the local copy, and starts again even if that fails.
    (
        trap 'systemctl start docker' EXIT
        systemctl stop docker.socket docker
        cp -a /var/lib/docker/swarm "$staging"
    )
    cp compose.yaml nginx.conf "$staging"
    save "$staging"
    ;;
database)
    # Through a file: with a pipe, a failed dump would still become the latest snapshot.
    db=$(docker ps --quiet --filter label=com.docker.swarm.service.name=shop_db)
    docker exec "$db" pg_dump --clean --if-exists postgres > "$staging/shop.sql"
    save "$staging"
    ;;
uploads)
    # Uploads never change once written, so the application keeps running.
    # Saving the parent directory keeps the owner and mode of the volume's root.
    save /var/lib/docker/volumes/shop_uploads
    ;;
registry)
    # Do not push or collect garbage meanwhile.
    save /var/lib/registry
    ;;
*)
    echo "unknown part: $part" >&2
    exit 2
    ;;
esac
