# The backup and restore procedure for --stack: a cold copy, as in Docker's documentation.
version: 2
name: the upgrade
stack: compose.yaml
backup:
  - run: systemctl stop docker.socket docker
  - run: rm -rf /srv/backup && cp -a "$(data-root)/swarm" /srv/backup
  - run: systemctl start docker
keep: [/srv/backup]
restore:
  - run: systemctl stop docker.socket docker
  - run: rm -rf "$(data-root)/swarm" && cp -a /srv/backup "$(data-root)/swarm"
  - run: systemctl start docker
