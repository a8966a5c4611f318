# A cold backup with autolock. Store the unlock key separately: every restart and restore needs it.
# Read examples/procedures/README.md before using this in production.
# It fails the faults: destination-full, destination-down, interrupted
# About the faults: Not tested: the others.
# It is warned of: quorum-lost-in-backup
version: 2
name: a locked swarm
stack: ../stack/compose.yaml
lab: {network: isolated, autolock: true}
carry: [locked.sh]
backup:
  - run: DOCKER_HOST=ssh://manager1 docker swarm unlock-key --quiet > /srv/unlock-key
    on: client
  - run: systemctl stop docker.socket docker
  - run: rm -rf /srv/backup && cp -a /var/lib/docker/swarm /srv/backup
  - run: systemctl start docker
  - run: ./locked.sh
    on: client
keep: [/srv/backup, /srv/unlock-key]
restore:
  - run: systemctl stop docker.socket docker
  - run: rm -rf /var/lib/docker/swarm && cp -a /srv/backup /var/lib/docker/swarm
  - run: systemctl start docker
  - run: ./locked.sh
    on: client
disasters: [stack-removed]
probes:
  - http: "http://{node}:8080/"
    contains: hello
  - exec: cat /run/secrets/token
    service: web
    contains: no secret
