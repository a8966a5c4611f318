# Every part of the format that the examples have no use for. A step fails where it is not run as the format says.
version: 1
name: the whole format
lab: {managers: 3, workers: 1}
client: {packages: [docker-registry, apache2-utils]}
stacks:
  - {name: shop, file: shop.yaml}
  - {name: jobs, file: jobs.yaml}
images: [sleeper.tar]
logins: [{registry: "client:5000", username: ci, password_env: SHOP_PASSWORD}]
carry: [registry.sh]
variables: {GREETING: "it's $HOME"}
prepare:
  - {run: ./registry.sh, on: client}
  - run: >-
      docker node update --label-add=disk=ssd worker1 && docker network create --driver=overlay edge &&
      echo by hand | docker secret create tls -
    on: manager1
backup:
  - {run: test $LEADER = yes, on: leader}
  - {run: test $LEADER = no, on: followers}
  - {run: test $ROLE = manager, on: any-follower}
  - {run: test "$ROLE $WORKERS" = "worker $ADDRESS", on: workers}
  - {run: test "$NODE $PWD $(id -u) $GREETING" = "$(hostname) /opt/procedure 0 it's \$HOME", on: all, order: one-by-one}
  - {run: read -r answer && test "$answer" = yes, on: client, stdin: "yes\n"}
  - {run: 'read -r -p "sure? " answer', on: worker1, allow_failure: true}
  - {run: setsid sleep 1001 & sleep 1002, on: worker1, allow_failure: true, timeout: 3s}
  - {run: sleep 1003 &, on: worker1, timeout: 30s}
  - {run: "! grep -qa '^sleep.100[12]' /proc/*/cmdline && grep -qa '^sleep.1003' /proc/*/cmdline", on: worker1}
  - run: systemctl stop docker.socket docker
  - run: rm -rf /srv/backup && cp -a /var/lib/docker/swarm /srv/backup
  - run: systemctl start docker
keep: [/srv/backup]
restore:
  # The worker has to pull it again, with the login that the restored swarm gives it.
  - {run: docker image rm --force client:5000/shop, on: workers}
  - run: systemctl stop docker.socket docker
  - run: rm -rf /var/lib/docker/swarm && cp -a /srv/backup /var/lib/docker/swarm
  - run: systemctl start docker
probes:
  - http: "http://{node}:8080/"
  - {exec: cat /run/secrets/tls, service: web, equals: by hand}
