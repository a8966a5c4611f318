#!/bin/bash
# Replace the swarm state and all volumes of a node whose Docker is stopped. The old ones are kept in replaced.*.
set -euo pipefail
cd /var/lib/docker
new=$(mktemp -d restored.XXXXXX)
tar --extract --numeric-owner --file=/srv/backup/node.tar --directory="$new" swarm volumes
mkdir -p swarm volumes
mv swarm volumes "$(mktemp -d replaced.XXXXXX)"
mv "$new/swarm" "$new/volumes" .
rmdir "$new"
