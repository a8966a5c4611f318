# Back up one manager while the others keep the quorum. Its tasks stop meanwhile.
# The restore forces a new cluster from one copy, which fails with autolock. The other managers get new IDs and lose their labels.
# Read examples/procedures/README.md before using this in production.
# It fails the faults: destination-full, destination-down, interrupted
# About the faults: Not tested: backup-damaged.
# It is warned of: nothing
version: 2
name: one backup, a new cluster forced from it
stack: ../stack/compose.yaml
lab: {network: isolated}
carry: [../stack/rejoin.sh]
backup:
  - run: systemctl stop docker.socket docker
    on: manager3
  - run: rm -rf /srv/swarm-state && cp -a /var/lib/docker/swarm /srv/swarm-state
    on: manager3
  - run: systemctl start docker
    on: manager3
keep: [/srv/swarm-state]
copied_off: true
restore:
  - run: systemctl stop docker.socket docker
  - run: test -s /srv/swarm-state/docker-state.json && rm -rf /var/lib/docker/swarm && cp -a /srv/swarm-state /var/lib/docker/swarm
    on: manager3
  - run: systemctl start docker
    on: manager3
  - run: ./rejoin.sh manager3
    on: client
disasters: [stack-removed, all-managers-lost]
probes:
  - http: "http://{node}:8080/"
    contains: hello
  - exec: cat /run/secrets/token
    service: web
    contains: no secret
