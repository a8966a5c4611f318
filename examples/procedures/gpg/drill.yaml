# A cold backup, encrypted as it is written. It cannot be restored without the passphrase.
# Read examples/procedures/README.md before using this in production.
# It fails the faults: destination-full, interrupted, killed, backup-damaged
# About the faults: Tested with one manager.
# It is warned of: quorum-lost-in-backup
version: 2
name: a stream through gpg
stack: ../stack/compose.yaml
lab: {network: isolated}
variables: {PASSPHRASE: correct horse battery staple}
carry: [backup.sh, restore.sh]
backup:
  - run: systemctl stop docker.socket docker
  - run: ./backup.sh
keep: [/srv/backup]
copied_off: true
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
