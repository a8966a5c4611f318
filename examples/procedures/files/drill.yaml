# The files are the backup: nothing of the swarm's own state is kept, and a new one gets the same stack. Its objects have
# other ids, and what nobody wrote into a file is lost.
# Use it where: Everything is deployed from files that you keep.
# It loses: Ids, and all that nobody wrote into a file.
# It is warned of: nothing
version: 1
name: deployed again from its files
stack: ../stack/compose.yaml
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
