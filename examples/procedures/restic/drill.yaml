# A cold backup into an encrypted, deduplicated repository outside the swarm. Restoring needs its password.
# Read examples/procedures/README.md before using this in production.
# It fails the faults: node-down, interrupted, killed, backup-damaged
# It is warned of: quorum-lost-in-backup
version: 2
name: a restic repository
stack: ../stack/compose.yaml
lab: {network: isolated}
client: {packages: [restic]}
variables: {RESTIC_REPOSITORY: /srv/restic, RESTIC_PASSWORD: of an example}
carry: [save.sh, load.sh]
prepare:
  - run: restic init
    on: client
backup:
  - run: systemctl stop docker.socket docker
  - run: ./save.sh
    on: client
  - run: systemctl start docker
keep: [/srv/restic]
copied_off: true
restore:
  - run: systemctl stop docker.socket docker
  - run: ./load.sh
    on: client
  - run: systemctl start docker
disasters: [stack-removed, all-managers-lost]
probes:
  - http: "http://{node}:8080/"
    contains: hello
  - exec: cat /run/secrets/token
    service: web
    contains: no secret
