# The backup and restore procedure for --stack: a copy of each manager's state.
version: 2
name: the upgrade
stack: compose.yaml
# Docker is frozen for a moment instead of being stopped, which would restart or move the tasks.
backup:
  - name: copy the swarm's state
    run: |
      trap 'kill -CONT $(cat /run/docker.pid)' EXIT
      kill -STOP $(cat /run/docker.pid)
      rm -rf /srv/backup && cp -a "$(data-root)/swarm" /srv/backup
keep: [/srv/backup]
restore:
  - name: stop Docker
    run: systemctl stop docker.socket docker
  - name: put back the swarm's state
    run: test -d /srv/backup && rm -rf "$(data-root)/swarm" && cp -a /srv/backup "$(data-root)/swarm"
  - name: start Docker
    run: systemctl start docker
