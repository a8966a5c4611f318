# No report may contain "planted", which is in every file name, file, seed step and query.
version: 2
name: a different fault in each volume
stack: compose.yaml
lab: {managers: 1, workers: 1, network: isolated}
carry: [backup.sh, restore.sh, damage.sh]
external: {binds: [/srv/files/, /srv/other/, /srv/kept/]}
data:
  volumes: [good, busy, ignored, empty, missing, truncated, changed, stale, owner, mode, moved, kept]
  binds: [/srv/files]
  exclude: [excluded, from-image, /srv/other]
  ignore: ["*.tmp"]
  seed:
    - service: files
      run: for v in /v/*; do echo planted | tee $v/planted $v/planted.tmp $v/second; chown 70:70 $v/planted; done
  change:
    - {service: db, run: "for v in /v/*; do echo planted $BACKUP | tee -a $v/rows; done"}
  queries:
    - {service: db, exec: grep planted /v/good/rows | sort, volume: dump-good}
    - {service: db, exec: grep planted /v/stale/rows, volume: dump-stale}
    - {service: db, exec: echo planted >&2; cat /v/lost/rows, volume: dump-lost}
backup:
  - {run: systemctl stop docker.socket docker, on: all}
  - {run: ./backup.sh, on: all}
  - {run: cd /srv && tar -cf backup/bind.tar files && cp -n backup/node.tar backup/first, on: worker1}
  - {run: mkdir -p /srv/backup && scp worker1:/srv/backup/node.tar /srv/backup/worker, on: client}
keep: [/srv/backup, /srv/kept, /srv/misspelt]
copied_off: true
restore:
  - {run: systemctl stop docker.socket docker, on: all}
  - {run: ./restore.sh, on: all}
  - {run: tar -C /srv -xf /srv/backup/bind.tar, on: worker1}
  - {run: ssh manager1 tar -C /var/lib/docker -x volumes/app_moved < /srv/backup/worker, on: client}
  - {run: systemctl start docker, on: all}
disasters: [volumes-lost, everything-lost]
