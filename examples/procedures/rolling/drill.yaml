# Back up one manager at a time. Its tasks stop, and stopping the leader costs an election.
# The restore forces a new cluster from one copy, which fails with autolock. The other managers get new IDs and lose their labels.
# Read examples/procedures/README.md before using this in production.
# It fails the faults: destination-full
# About the faults: With backup-damaged, Docker crashes on the truncated copy.
# It is warned of: nothing
version: 2
name: a rolling backup, the newest copy forced
stack: ../stack/compose.yaml
lab: {network: isolated}
carry: [../stack/rejoin.sh]
backup:
  - name: stop Docker, copy its state and start it
    run: |
      set -e
      trap 'systemctl start docker' EXIT
      systemctl stop docker.socket docker
      rm -rf /srv/backup
      cp -a /var/lib/docker/swarm /srv/backup
    order: rolling
keep: [/srv/backup]
copied_off: true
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
