# Snapshot all manager VMs with their memory at the same instant. Needs --provider=libvirt.
# A rollback also reverts their volumes, and a snapshot is lost with its disk.
# Read examples/procedures/README.md before using this in production.
# About the faults: No fault applies to a Python procedure.
# It is warned of: nothing
version: 2
name: snapshots of the machines
stack: ../stack/compose.yaml
lab: {network: isolated}
procedure: snapshots.py:Snapshots
disasters: [stack-removed]
probes:
  - http: "http://{node}:8080/"
    contains: hello
  - exec: cat /run/secrets/token
    service: web
    contains: no secret
