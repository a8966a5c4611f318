# The benchmark ends this drill once the stack is deployed.
version: 1
name: large images
stack: stack.yml
lab: {managers: 1, workers: 2, network: isolated}
carry: [stack.yml]
backup:
  - run: mkdir -p /srv/backup && cp stack.yml /srv/backup
keep: [/srv/backup]
restore:
  - run: docker stack deploy --resolve-image=never -c /srv/backup/stack.yml app
disasters: [stack-removed]
