# Docker runs on, so nobody notices the backup. A copy is good where nothing was written meanwhile, so it is made again
# until two in a row are alike; a swarm that changes all the time may never come to that. One manager's is restored, and the
# others join it: hot copies of several are never of one moment.
# Use it where: No engine may ever stop, and the swarm changes seldom.
# It loses: What changed after the backup. The other managers get new ids and lose their labels.
# It is warned of: hot-copy
version: 1
name: copied again until it stays the same
stack: ../stack/compose.yaml
carry: [backup.sh, ../stack/rejoin.sh]
backup:
  - run: ./backup.sh
    on: manager3
keep: [/srv/backup]
restore:
  - run: systemctl stop docker.socket docker
  - run: rm -rf /var/lib/docker/swarm && cp -a /srv/backup /var/lib/docker/swarm
    on: manager3
  - run: systemctl start docker
    on: manager3
  - run: ./rejoin.sh manager3
    on: client
disasters: [stack-removed]
probes:
  - http: "http://{node}:8080/"
    contains: hello
  - exec: cat /run/secrets/token
    service: web
    contains: no secret
