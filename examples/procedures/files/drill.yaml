# Redeploy from the Compose files into a new swarm. Loses IDs and everything created by hand.
# Read examples/procedures/README.md before using this in production.
# It fails the faults: destination-full, interrupted, killed
# About the faults: Tested with one manager.
# It is warned of: nothing
version: 2
name: deployed again from its files
stack: ../stack/compose.yaml
lab: {network: isolated}
backup:
  - run: mkdir -p /srv/backup && cp -a /opt/stacks/. /srv/backup/ && date > /srv/backup/made
    on: client
keep: [/srv/backup]
restore:
  - run: DOCKER_HOST=ssh://manager1 docker stack deploy --resolve-image never --compose-file "$(find /srv/backup -name compose.yaml)" app
    on: client
judge: {ids: any}
disasters: [stack-removed]
probes:
  - http: "http://{node}:8080/"
    contains: hello
  - exec: cat /run/secrets/token
    service: web
    contains: no secret
