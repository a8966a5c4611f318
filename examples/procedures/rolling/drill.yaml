# One manager after another, each when the one before is back: the swarm can be managed all the while. The copies are of
# different moments, so only one is restored, the newest, and the others join it.
# Use it where: Every manager should have a copy, and the swarm must not pause.
# It loses: What changed after the backup. The other managers get new ids and lose their labels.
# It is warned of: nothing
version: 1
name: a rolling backup, the newest copy forced
stack: ../stack/compose.yaml
carry: [../stack/rejoin.sh]
backup:
  - run: systemctl stop docker.socket docker && rm -rf /srv/backup && cp -a /var/lib/docker/swarm /srv/backup && systemctl start docker
    order: rolling
keep: [/srv/backup]
restore:
  - run: systemctl stop docker.socket docker
  - run: rm -rf /var/lib/docker/swarm && cp -a /srv/backup /var/lib/docker/swarm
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
