# No engine stops: a manager is asked for every object, and what is missing later is created from the answers.
# Use it where: You want single objects back, or a backup that people can read.
# It loses: Ids, subnets, nodes and join tokens. The content of secrets, which you have to keep elsewhere.
# It is warned of: nothing
version: 1
name: exported through the API, and created again
stack: ../stack/compose.yaml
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
