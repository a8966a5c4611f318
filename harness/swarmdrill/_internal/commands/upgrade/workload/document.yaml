# The backup and restore procedure for --stack: a copy of each manager's state.
version: 2
name: the upgrade
stack: compose.yaml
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
  - name: start Docker
    run: systemctl start docker
