#!/bin/bash
set -euo pipefail
state=/var/lib/docker/swarm
# That the last change is committed gets onto the disk only with the next one, and a forced new cluster drops what is not
# known to be committed. So the last change is one that changes nothing.
docker node update "$(docker info --format '{{.Swarm.NodeID}}')" > /dev/null
for _ in $(seq 50); do
    rm -rf /srv/backup
    cp -a "$state" /srv/backup
    ! diff --recursive --brief "$state/raft" /srv/backup/raft > /dev/null || exit 0
done
echo "the state never stayed the same for as long as a copy takes" >&2
exit 1
