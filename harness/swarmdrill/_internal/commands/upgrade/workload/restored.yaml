# The drill of --from-backup. upgrade.restored restores the user's swarm first, and starts Docker after the restore.
version: 2
name: the upgrade
stacks: [{name: swarmdrill, file: probe.yaml}]
lab: {network: isolated}
# The copy holds the user's secrets, so it stays on the node. The data root survives a node's replacement.
# Docker is frozen for a moment instead of being stopped, which would restart or move the tasks.
backup:
  - name: copy the swarm's state
    run: |
      trap 'kill -CONT $(cat /run/docker.pid)' EXIT
      kill -STOP $(cat /run/docker.pid)
      cd "$(data-root)" && rm -rf swarm-backup && cp -a swarm swarm-backup
restore:
  - name: stop Docker
    run: systemctl stop docker.socket docker
  - name: put back the swarm's state
    run: cd "$(data-root)" && test -d swarm-backup && rm -rf swarm && cp -a swarm-backup swarm
probes:
  - name: "http://{node}:29999/"
    http: "http://{node}:29999/"
