#!/bin/bash
# Archive the swarm state and the volumes of a node whose Docker is stopped, then start Docker.
set -euo pipefail
trap 'systemctl start docker' EXIT
umask 077
mkdir -p /srv/backup
tar --create --sparse --numeric-owner --one-file-system --exclude=backingFsBlockDev \
  --file=/srv/backup/partial --directory=/var/lib/docker swarm volumes
mv /srv/backup/partial /srv/backup/node.tar
