# How a user's own compose file is backed up and restored where he has no drill: as Docker's documentation says.
version: 1
name: the upgrade
stack: compose.yaml
backup:
  - run: systemctl stop docker.socket docker
  - run: rm -rf /srv/backup && cp -a /var/lib/docker/swarm /srv/backup
  - run: systemctl start docker
keep: [/srv/backup]
restore:
  - run: systemctl stop docker.socket docker
  - run: rm -rf /var/lib/docker/swarm && cp -a /srv/backup /var/lib/docker/swarm
  - run: systemctl start docker
