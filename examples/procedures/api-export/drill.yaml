# Export every object through the API and recreate missing ones, without stopping Docker.
# Loses IDs, subnets, nodes and join tokens. Keep the contents of secrets elsewhere.
# Read examples/procedures/README.md before using this in production.
# It fails the faults: destination-full, killed
# About the faults: Tested with one manager. Not tested: interrupted, backup-damaged.
# It is warned of: nothing
version: 2
name: exported through the API, and created again
stack: ../stack/compose.yaml
lab: {network: isolated}
carry: [export.sh, create.py, vault]
backup:
  - run: ./export.sh
    on: manager1
keep: [/srv/backup]
restore:
  - run: ./create.py
    on: manager1
judge: {ids: any}
disasters: [stack-removed, secrets-removed]
probes:
  - http: "http://{node}:8080/"
    contains: hello
  - exec: cat /run/secrets/token
    service: web
    contains: no secret
