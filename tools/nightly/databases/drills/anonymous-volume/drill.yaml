# The rows are in the image's VOLUME, inside the listed volume. Restarting Docker gives the new task an empty one.
version: 2
name: cold backup of a volume that is mounted one level too high
stack: compose.yaml
lab: {managers: 1, network: isolated}
data:
  volumes: [pgdata]
  seed: [{service: db, run: 'psql -c "create table orders as select generate_series(1, 1000) id"'}]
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
