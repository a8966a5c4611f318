# As the document's, in one archive for each manager, which is checked before anything is deleted.
# Docker is stopped on every manager before anything is copied, so that the copies are of one moment, and before it starts on
# any: who still runs has the newer state, which wins.
# Use it where: Backups travel, and may be damaged on the way.
# It loses: What changed after the backup.
# It is warned of: quorum-lost-in-backup
version: 1
name: tar with checksums
stack: ../stack/compose.yaml
carry: [backup.sh, restore.sh]
backup:
  - run: systemctl stop docker.socket docker
  - run: ./backup.sh
keep: [/srv/backup]
restore:
  - run: systemctl stop docker.socket docker
  - run: ./restore.sh
  - run: systemctl start docker
disasters: [stack-removed, all-managers-lost]
probes:
  - http: "http://{node}:8080/"
    contains: hello
  - exec: cat /run/secrets/token
    service: web
    contains: no secret
