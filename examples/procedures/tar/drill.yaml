# A cold backup of all managers, with checksums that are verified before Docker stops.
# Docker stops on every manager before any copy or restore, because newer state would win.
# Read examples/procedures/README.md before using this in production.
# It fails the faults: interrupted
# About the faults: Tested with one manager. An interruption leaves Docker stopped.
# It is warned of: quorum-lost-in-backup
version: 2
name: tar with checksums
stack: ../stack/compose.yaml
lab: {network: isolated}
carry: [backup.sh, check.sh, restore.sh]
backup:
  - run: systemctl stop docker.socket docker
  - run: ./backup.sh
keep: [/srv/backup]
copied_off: true
restore:
  - {run: ./check.sh, on: client}
  - run: rm /run/archives-checked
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
