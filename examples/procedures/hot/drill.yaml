# Copy while Docker runs, until two copies in a row match. A busy swarm may never produce a stable copy.
# The restore forces a new cluster from one copy, which fails with autolock. The other managers get new IDs and lose their labels.
# Read examples/procedures/README.md before using this in production.
# It fails the faults: interrupted
# About the faults: Not tested: destination-full, backup-damaged.
# It is warned of: hot-copy
version: 2
name: copied again until it stays the same
stack: ../stack/compose.yaml
lab: {network: isolated}
carry: [backup.sh, ../stack/rejoin.sh]
backup:
  - run: ./backup.sh
    on: manager3
keep: [/srv/backup]
restore:
  - run: systemctl stop docker.socket docker
  - run: rm -rf /var/lib/docker/swarm && cp -a /srv/backup /var/lib/docker/swarm
    on: manager3
  - run: systemctl start docker
    on: manager3
  - run: ./rejoin.sh manager3
    on: client
disasters: [stack-removed]
probes:
  - http: "http://{node}:8080/"
    contains: hello
  - exec: cat /run/secrets/token
    service: web
    contains: no secret
