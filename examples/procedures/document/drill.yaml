# The cold backup of all managers with plain cp. Management and the tasks on managers pause meanwhile.
# Read examples/procedures/README.md before using this in production.
# It fails the faults: destination-full, destination-down, interrupted, killed, backup-damaged
# About the faults: Tested with one manager.
# It is warned of: quorum-lost-in-backup
version: 2
name: the document's procedure
stack: ../stack/compose.yaml
lab: {network: isolated}
backup:
  - run: systemctl stop docker.socket docker
  - run: rm -rf /srv/backup && cp -a /var/lib/docker/swarm /srv/backup
  - run: systemctl start docker
keep: [/srv/backup]
copied_off: true
restore:
  - run: systemctl stop docker.socket docker
  - run: rm -rf /var/lib/docker/swarm && cp -a /srv/backup /var/lib/docker/swarm
  - run: systemctl start docker
disasters: [stack-removed, all-managers-lost, {name: one-manager-lost, on: manager1}, secrets-removed, bad-update, swarm-left]
probes:
  - http: "http://{node}:8080/"
    contains: hello
  - exec: cat /run/secrets/token
    service: web
    contains: no secret
