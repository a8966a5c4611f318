# Right result: exit 3, data not proven. The files match, but Redis reads them only at start, and no query asks it.
version: 2
name: volume unpacked under a running Redis
stack: compose.yaml
lab: {managers: 1, network: isolated}
data:
  volumes: [redis]
  seed:
    - {service: redis, run: 'for i in $(seq 500); do echo "set key$i value$i"; done | redis-cli'}
  change:
    - {service: redis, run: redis-cli set backup$BACKUP yes && redis-cli save}
backup:
  - run: mkdir -p /srv/backup && tar -cf /srv/backup/redis.tar -C /var/lib/docker/volumes/app_redis/_data .
    timeout: 30
keep: [/srv/backup]
restore:
  - run: tar -xf /srv/backup/redis.tar -C /var/lib/docker/volumes/app_redis/_data
    timeout: 30
disasters: [volumes-lost]
