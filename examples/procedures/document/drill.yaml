# Every manager is stopped, copied, and started again: the swarm cannot be managed meanwhile, and its services pause.
# Nothing that was there at the backup is lost, also where all managers are.
# Use it where: The swarm may pause for a minute at night.
# It loses: What changed after the backup.
# It is warned of: quorum-lost-in-backup
version: 1
name: the document's procedure
stack: ../stack/compose.yaml
backup:
  - run: systemctl stop docker.socket docker
  - run: rm -rf /srv/backup && cp -a /var/lib/docker/swarm /srv/backup
  - run: systemctl start docker
keep: [/srv/backup]
restore:
  - run: systemctl stop docker.socket docker
  - run: rm -rf /var/lib/docker/swarm && cp -a /srv/backup /var/lib/docker/swarm
  - run: systemctl start docker
disasters: [stack-removed, all-managers-lost, one-manager-lost, secrets-removed, bad-update, swarm-left]
probes:
  - http: "http://{node}:8080/"
    contains: hello
  - exec: cat /run/secrets/token
    service: web
    contains: no secret
