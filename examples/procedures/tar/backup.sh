#!/bin/bash
# Archive this manager's state, while docker is stopped everywhere; here it is started again, however that ends.
set -euo pipefail
umask 077
mkdir -p /srv/backup
trap 'systemctl start docker' EXIT
tar --create --gzip --file=/srv/backup/swarm.tar.gz.new --directory=/var/lib/docker swarm
mv /srv/backup/swarm.tar.gz.new /srv/backup/swarm.tar.gz
cd /srv/backup
sha256sum swarm.tar.gz > SHA256SUMS
