#!/bin/bash
set -euo pipefail
umask 077
mkdir -p /srv/backup
for manager in manager1 manager2 manager3; do
    ssh "$manager" systemctl stop docker.socket docker
    ssh "$manager" tar --create --gzip --file=- --directory=/var/lib/docker swarm > "/srv/backup/$manager.tar.gz"
    ssh "$manager" systemctl start docker
    until [ "$(ssh "$manager" docker node ls --format "'{{.ManagerStatus}}'" | grep -cE 'Leader|Reachable')" = 3 ]; do
        sleep 1
    done
done
