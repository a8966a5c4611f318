# Fetch each manager's state in turn from outside the swarm. Its tasks stop, and stopping the leader costs an election.
# The restore forces a new cluster from one copy, which fails with autolock. The other managers get new IDs and lose their labels.
# Read examples/procedures/README.md before using this in production.
# It fails the faults: destination-full, destination-down, interrupted, killed, backup-damaged
# It is warned of: nothing
version: 2
name: ssh from outside, one manager after another
stack: ../stack/compose.yaml
lab: {network: isolated}
carry: [fetch.sh, put.sh, ../stack/rejoin.sh]
backup:
  - run: ./fetch.sh
    on: client
keep: [/srv/backup]
copied_off: true
restore:
  - run: ./put.sh manager1
    on: client
  - run: ./rejoin.sh manager1
    on: client
disasters: [stack-removed, all-managers-lost]
probes:
  - http: "http://{node}:8080/"
    contains: hello
  - exec: cat /run/secrets/token
    service: web
    contains: no secret
