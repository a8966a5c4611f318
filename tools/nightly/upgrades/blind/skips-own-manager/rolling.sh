#!/bin/bash
# The argument is the manager that gives the orders.
control=$1
export DOCKER_HOST=ssh://$control

hosts() {
    docker node ls --filter "role=$1" --format '{{.Hostname}}'
}

replace_engine() {
    ssh "$1" 'sudo systemctl stop docker; sudo apt-get update
        sudo apt-get install -y "docker-ce=5:28.5.2-*"; sudo systemctl start docker'
}

for host in $(hosts manager | grep -vx "$control"); do
    replace_engine "$host"
    sleep 30
    docker node inspect --format '{{.Status.State}}' "$host"
done
echo "Next: $control"

for host in $(hosts worker); do
    docker node update --availability drain "$host"
    sleep 60
    replace_engine "$host"
    docker node update --availability active "$host"
    docker node inspect --format '{{.Status.State}}' "$host"
done
echo Done
