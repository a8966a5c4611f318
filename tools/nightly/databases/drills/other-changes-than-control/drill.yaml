# The backup leaves out a cache, which the drill excludes, and a lock file. web.sh shows what each volume suffers.
version: 2
name: no cache and no lock file
stack: compose.yaml
lab: {managers: 1, network: isolated}
data:
  volumes: [files]
  databases:
    - {service: web, sqlite: /previews/app.db}
    - {service: web, sqlite: /purged/app.db}
    - {service: web, sqlite: /rows/app.db}
  exclude: [cache]
  ignore: ["*.lock"]
  seed:
    - service: web
      run: |
        for v in previews purged rows; do sqlite3 /$v/app.db 'insert into items select value, 0 from generate_series(1, 100)'; done
        for n in $(seq 100); do echo $n > /files/$n; done
backup:
  - run: |
      set -e; mkdir -p /srv/backup; cd /srv/backup; mkdir -p previews purged rows
      rsync -a --exclude='*.lock' /var/lib/docker/volumes/app_files/_data/ files/
      for v in previews purged rows; do
        docker exec $(docker ps -qf name=app_web) sh -c "sqlite3 -cmd '.timeout 5000' /$v/app.db '.backup /tmp/$v' && cat /tmp/$v" > $v/app.db
      done
keep: [/srv/backup]
restore:
  - run: |
      set -e; cd /var/lib/docker/volumes
      docker service scale --detach app_web=0
      while [ -n "$(docker ps -qf name=app_web)" ]; do sleep 1; done
      for v in previews purged rows files; do rsync -a --delete /srv/backup/$v/ app_$v/_data/; done
      rm -f app_cache/_data/built
      docker service scale app_web=1 > /dev/null
disasters: [volumes-lost]
