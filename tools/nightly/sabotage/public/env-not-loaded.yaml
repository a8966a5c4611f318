version: 2
name: a new swarm from the stack file
stack: env-compose.yaml
lab: {managers: 1, network: isolated}
carry: [env-compose.yaml]
judge: {ids: any}
backup:
  - run: mkdir -p /srv/backup && cp env-compose.yaml /srv/backup/
keep: [/srv/backup]
copied_off: true
restore:
  - run: docker swarm init --advertise-addr "$ADDRESS" > /dev/null
  - run: docker stack deploy --detach -c /srv/backup/env-compose.yaml app
disasters: [everything-lost]
