# A dump and a volume of plain files on one pinned worker, saved with restic. See README.md.
# It is warned of: nothing
version: 2
name: a short restic backup
stack: compose.yaml
lab: {managers: 1, workers: 1, network: isolated, packages: [restic]}
servers:
  sftp: {host: vault.example.com, user: backup, directories: [/srv/restic]}
variables:
  RESTIC_PASSWORD: only-for-the-lab  # `verify --drill --env=RESTIC_PASSWORD` uses the real one
carry: [backup.conf, common.sh, backup.sh, restore.sh]
provision:
  - {run: printenv RESTIC_PASSWORD > /etc/restic-password, on: worker1}
prepare:
  - {run: . ./backup.conf && restic init, on: worker1}

data:
  volumes: [uploads]
  databases: [db]
  # For `verify --drill`. One snapshot holds both, so its time is the age of both.
  backup_files: {uploads: snapshots/*, db: snapshots/*}
  queries:
    - {name: order count, service: db, exec: psql -U postgres -qAtc 'SELECT count(*) FROM orders', min: 1}
  seed:
    - service: db
      run: psql -U postgres -c "create role shop login; grant all on schema public to shop"
    - service: db
      run: psql -U shop postgres -c "create table orders as select generate_series(1, 500) as id"
    - {service: web, run: head -c 3000000 /dev/urandom > /uploads/photo}
  change:
    - {service: db, run: psql -U shop postgres -c "insert into orders values (1000 + $BACKUP)"}
    - {service: web, run: head -c 3000000 /dev/urandom > /uploads/day-$BACKUP}

backup:
  - {run: TIME_LIMIT=45s ./backup.sh, on: worker1}  # give up early on a full repository
restore:
  # One step, so that no service is stopped if the backup turns out to be damaged.
  - name: prepare, stop, swap, join a new machine, start
    on: client
    timeout: 4h  # for a real backup
    run: |
      set -e
      ssh worker1 /opt/procedure/restore.sh prepare latest
      ssh manager1 docker service scale --detach app_web=0 app_db=0
      ssh worker1 /opt/procedure/restore.sh swap
      if [ "$(ssh worker1 docker info --format '{{.Swarm.LocalNodeState}}')" = inactive ]; then
        ssh manager1 docker node rm --force worker1
        ssh worker1 docker swarm join --token "$(ssh manager1 docker swarm join-token -q worker)" "$MANAGERS:2377"
      fi
      ssh manager1 docker service scale --detach app_db=1 app_web=1

disasters: [worker-lost]
strict: true
