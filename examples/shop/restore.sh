#!/bin/bash
# restore.sh PART: restore one part of the shop on an empty machine, from its latest snapshot.
set -euo pipefail
part=$1
staging=$(mktemp -d -p /var/tmp)
trap 'rm -rf "$staging"' EXIT
load() { restic restore --quiet --tag="$part" --target="$1" latest; }
wait_for() { for _ in $(seq 60); do "$@" &> /dev/null && return; sleep 2; done; "$@"; }
in_db() { docker exec -i "$(docker ps --quiet --filter label=com.docker.swarm.service.name=shop_db)" "$@"; }

case $part in
registry)
    load /var/lib/registry
    ;;
uploads)
    docker volume create shop_uploads
    load /var/lib/docker/volumes/shop_uploads
    ;;
swarm)
    load "$staging"
    install -D -m 644 -t /srv/shop "$staging/compose.yaml" "$staging/nginx.conf"
    systemctl stop docker.socket docker
    mv --no-target-directory --backup=numbered "$staging/swarm" /var/lib/docker/swarm
    systemctl start docker
    wait_for docker node ls
    ;;
worker)
    # The new worker replaces the old one's entry. Run this where you can ssh to both nodes.
    ssh manager1 docker node rm --force worker1
    token=$(ssh manager1 docker swarm join-token --quiet worker)
    ssh worker1 docker swarm join --token "$token" "$MANAGERS:2377"
    ;;
database)
    load "$staging"
    wait_for in_db pg_isready
    # Let the application create its empty schema first, so that the two do not race. The dump replaces it.
    wait_for curl --fail --silent --show-error http://worker1:8080/
    in_db psql --quiet --single-transaction --set=ON_ERROR_STOP=1 --file=- < "$staging/shop.sql"
    ;;
*)
    echo "unknown part: $part" >&2
    exit 2
    ;;
esac
