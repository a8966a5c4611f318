# The drill of --from-backup. upgrade.restored restores the user's swarm first, and starts Docker after the restore.
version: 2
name: the upgrade
stacks: [{name: swarmdrill, file: probe.yaml}]
lab: {network: isolated}
# The copy holds the user's secrets, so it stays on the node. The data root survives a node's replacement.
# Docker is frozen for a moment instead of being stopped, which would restart or move the tasks.
# The ticket shows these steps, and operators paste them. So each is one command, which ends at its first error.
backup:
  - name: copy the swarm's state
    run: |
      bash -ec '
        cd "$(data-root)"
        rm -rf swarm-backup.new
        dockerd=$(cat /run/docker.pid)
        (trap "kill -CONT $dockerd" EXIT; kill -STOP $dockerd; cp -a swarm swarm-backup.new)
        rm -rf swarm-backup; mv swarm-backup.new swarm-backup
      '
restore:
  - name: find the backup
    run: test -d "$(data-root)/swarm-backup" && echo Ready.
  - name: stop Docker
    run: test -d "$(data-root)/swarm-backup" && systemctl stop docker.socket docker
  - name: put back the swarm's state
    run: cd "$(data-root)" && test -d swarm-backup && rm -rf swarm && cp -a swarm-backup swarm
probes:
  - name: "http://{node}:29999/"
    http: "http://{node}:29999/"
