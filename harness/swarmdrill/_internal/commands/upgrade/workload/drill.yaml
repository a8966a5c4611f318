# The default drill: a locked swarm with non-default settings.
version: 2
name: the upgrade
stack: compose.yaml
lab: {autolock: true, address_pool: 10.77.0.0/16, data_path_port: 7789}
carry: [unlock]
prepare:
  - name: prepare the swarm
    run: |
      set -e
      docker node update --label-add disk=ssd manager1
      # Containers have their host's kernel, which need not have IPsec.
      docker network create --driver overlay --label team=shop $([ -e /run/systemd/container ] || echo --opt=encrypted) front
      # An update that is under way: the second task is to follow in a day.
      docker service create --quiet --no-resolve-image --name updating --replicas 2 --stop-grace-period 1s \
          --update-delay 24h --update-monitor 100ms nginx
      docker service update --detach --env-add RELEASE=2 updating
    on: manager1
backup:
  - name: save the unlock key
    run: ssh manager1 docker swarm unlock-key --quiet > /srv/unlock-key
    on: client
  - name: stop Docker
    run: systemctl stop docker.socket docker
  - name: copy the swarm's state
    run: rm -rf /srv/backup && cp -a "$(data-root)/swarm" /srv/backup
  - name: start Docker
    run: systemctl start docker
  - name: unlock the managers
    run: bash unlock
    on: client
keep: [/srv/backup, /srv/unlock-key]
restore:
  - name: stop Docker
    run: systemctl stop docker.socket docker
  - name: put back the swarm's state
    run: test -d /srv/backup && rm -rf "$(data-root)/swarm" && cp -a /srv/backup "$(data-root)/swarm"
  - name: start Docker
    run: systemctl start docker
  - name: unlock the managers
    run: bash unlock
    on: client
probes:
  - name: "http://{node}:8080/"
    http: "http://{node}:8080/"
    contains: hello
  - name: "http://{node}:8081/"
    http: "http://{node}:8081/"
  - name: "everywhere: read its secret"
    exec: cat /run/secrets/token
    service: everywhere
    contains: no secret
