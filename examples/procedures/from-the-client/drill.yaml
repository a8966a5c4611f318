# A machine outside of the swarm fetches the state of each manager in turn, and waits for it before the next one. With
# three managers two always run, so the swarm can be managed all the while. The copies are of different moments: restore
# one, and let the others join.
# Use it where: No backup may stay on a manager, and the swarm must not pause.
# It loses: What changed after the backup. The other managers get new ids and lose their labels.
# It is warned of: nothing
version: 1
name: ssh from outside, one manager after another
stack: ../stack/compose.yaml
carry: [fetch.sh, put.sh, ../stack/rejoin.sh]
backup:
  - run: ./fetch.sh
    on: client
keep: [/srv/backup]
restore:
  - run: ./put.sh manager1
    on: client
  - run: ./rejoin.sh manager1
    on: client
disasters: [stack-removed, all-managers-lost]
probes:
  - http: "http://{node}:8080/"
    contains: hello
  - exec: cat /run/secrets/token
    service: web
    contains: no secret
