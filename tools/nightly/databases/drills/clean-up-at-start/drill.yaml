# The application ends its logins and empties its spool at every start. The proxy's logs are not restored.
# Every MARK is odd text, which must stay text in the reports.
version: 2
name: '<s>MARK8</s> {name} & 100%'
stack: compose.yaml
lab: {managers: 1, workers: 1, network: isolated}
carry: [restore.sh, seed.sh]
data:
  volumes: [data]
  exclude: [logs]
  databases: [{service: web, sqlite: /data/app.db}]
  seed:
    - {service: web, run: sh, stdin_file: seed.sh}
    - {service: proxy, run: echo GET > /logs/access.log}
backup:
  - run: |
      set -e; mkdir -p /srv/backup/data; cd /var/lib/docker/volumes
      docker exec $(docker ps -qf name=app_web) sh -c 'sqlite3 -cmd ".timeout 5000" /data/app.db ".backup /tmp/copy" && cat /tmp/copy' > /srv/backup/data/app.db
      rsync -a --exclude='app.db*' app_data/_data/ /srv/backup/data/
keep: [/srv/backup]
restore:
  - {name: '<kbd>MARK10</kbd> {line}', run: ./restore.sh}
probes:
  - {service: web, exec: "echo '</text><b>MARK12 {x} &'", contains: MARK12}
disasters: [volumes-lost]
