#!/bin/bash
# Give every manager the unlock key, all at the same time: one that is unlocked waits for a majority.
set -euo pipefail
unlock() { ssh "$1" docker swarm unlock < /srv/unlock-key; }

# After an unlock an engine can be ready and yet reject every task on an overlay network (moby#34864). It has not
# opened the port of the gossip then, and only a restart helps, after which it can happen again.
gossips() { ssh -n "$1" "timeout 30 sh -c 'until ss -Hltn sport = :7946 | grep -q .; do sleep 1; done'"; }

bring_back() {
    unlock "$1"
    for _ in 1 2 3 4; do
        gossips "$1" && return
        echo "$1 has no gossip after the unlock: docker is restarted"
        ssh -n "$1" systemctl restart docker
        unlock "$1"
    done
    gossips "$1"
}

started=()
for manager in manager1 manager2 manager3; do
    bring_back "$manager" &
    started+=($!)
done
for each in "${started[@]}"; do
    wait "$each"
done
