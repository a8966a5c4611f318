# A cold backup with service, sudo and a confirmation prompt before the restore.
# Read examples/procedures/README.md before using this in production.
# It fails the faults: destination-full, destination-down, interrupted, backup-damaged
# About the faults: Tested with one manager.
# It is warned of: quorum-lost-in-backup
version: 2
name: service and sudo, with a prompt
stack: ../stack/compose.yaml
lab: {network: isolated}
carry: [swarm-backup]
backup:
  - run: sudo service docker stop
  - run: sudo ./swarm-backup save
keep: [/var/backups/swarm]
copied_off: true
restore:
  - run: sudo service docker stop
  - run: sudo ./swarm-backup load
    stdin: "y\n"
  - run: sudo service docker start
disasters: [stack-removed, quorum-lost]
probes:
  - http: "http://{node}:8080/"
    contains: hello
  - exec: cat /run/secrets/token
    service: web
    contains: no secret
