# Redis and its application start together, and the restore's last step lasts while the application drains its queues.
version: 2
name: a snapshot, then the files
stack: compose.yaml
lab: {managers: 1, network: isolated}
data:
  databases: [{service: db, max_lag: 0}]
  volumes: [uploads, archive]
  seed:
    - service: web
      run: |
        mkdir /uploads/spool /uploads/photos
        for n in $(seq 80); do
          for path in /uploads/photos/$n /archive/$n; do echo $n > $path; echo "set $path stored"; done
          echo $n > /uploads/spool/$n; echo "set job:$n waiting"
        done | redis-cli -h db
backup:
  - run: |
      set -e; mkdir -p /srv/backup; cd /var/lib/docker/volumes
      rows() { docker exec $(docker ps -qf name=app_db) redis-cli save; cp app_db/_data/dump.rdb /srv/backup; }
      files() { rsync -aR app_uploads app_archive /srv/backup; }
      rows; sleep 3; files
keep: [/srv/backup]
restore:
  - run: |
      set -e; cd /var/lib/docker/volumes
      docker service scale --detach app_web=0 app_db=0
      while [ -n "$(docker ps -qf name=app_)" ]; do sleep 1; done
      cp /srv/backup/dump.rdb app_db/_data
      rsync -a --delete /srv/backup/app_* .
      docker service scale app_web=1 app_db=1 > /dev/null
      docker exec $(docker ps -qf name=app_db) redis-cli dbsize
disasters: [volumes-lost]
