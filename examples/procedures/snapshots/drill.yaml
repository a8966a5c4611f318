# The hypervisor keeps every manager with its memory, all at one point in time, and puts all of them back. No engine is
# stopped. Only virtual machines can drill it: `swarmdrill certify --provider=libvirt`.
# Use it where: Your managers are virtual machines, and you can pause all of them together.
# It loses: Whatever changed on the managers after it, in their volumes too. A snapshot is lost with its machine's disk.
# It is warned of: nothing
version: 1
name: snapshots of the machines
stack: ../stack/compose.yaml
procedure: snapshots.py:Snapshots
disasters: [stack-removed]
probes:
  - http: "http://{node}:8080/"
    contains: hello
  - exec: cat /run/secrets/token
    service: web
    contains: no secret
