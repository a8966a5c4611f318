# The proxy's configuration is a read-only bind mount, which no step saves.
version: 2
name: cold backup without the configuration
stack: compose.yaml
lab: {managers: 1, network: isolated}
external: {binds: [./conf/, /srv/certs/]}
data: {volumes: [logs]}
backup:
  - run: |
      trap "systemctl start docker" EXIT
      systemctl stop docker.socket docker
      mkdir -p /srv/backup
      tar -czSf /srv/backup/docker.tar.gz --numeric-owner --exclude=backingFsBlockDev -C /var/lib/docker swarm volumes
keep: [/srv/backup]
copied_off: true
restore:
  - run: |
      set -e
      systemctl stop docker.socket docker
      rm -rf /var/lib/docker/swarm /var/lib/docker/volumes
      tar -xzf /srv/backup/docker.tar.gz --numeric-owner -C /var/lib/docker
      systemctl start docker
disasters: [everything-lost]
