# The stack has VIPs and an ingress port, and the drill has no probe. `make stock-host` also verifies and upgrades it.
version: 2
name: a snapshot behind the load balancers
stack: compose.yaml
lab: {managers: 1, workers: 1, network: isolated}
carry: [break-network]
data:
  databases: [db]
  seed:
    - service: db
      run: redis-cli eval "for n = 1, 300 do redis.call('set', 'order:' .. n, 'new') end" 0
  backup_files: {db: dump.rdb}
  queries: [{name: last order, service: db, exec: "redis-cli exists order:300", min: 1}]
backup:
  - {run: redis-cli save, service: db}
  - {run: install -D /var/lib/docker/volumes/app_data/_data/dump.rdb /srv/backup/dump.rdb, on: worker1}
keep: [/srv/backup]
restore:
  - run: docker service scale --detach app_web=0 app_db=0
  - name: put the snapshot back
    run: |
      while [ -n "$(docker ps -qf name=app_db)" ]; do sleep 3; done
      cp /srv/backup/dump.rdb /var/lib/docker/volumes/app_data/_data
    on: worker1
  - run: docker service update --quiet --replicas=1 app_db
  - run: docker service update --quiet --replicas=1 app_web
  - {run: ./break-network nothing, on: manager1}
disasters: [volumes-lost]
upgrade:
  packages: docker.io
  steps:
    - {run: apt-get install --yes docker.io docker-cli containerd && reboot, on: manager1}
    - {run: until docker node ls; do sleep 2; done, on: manager1}
    - {run: apt-get install --yes docker.io docker-cli containerd && reboot, on: worker1}
