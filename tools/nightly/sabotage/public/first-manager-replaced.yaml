version: 2
name: the setup script is run again
stack: compose.yaml
lab: {managers: 3, network: isolated}
external: {secrets: [token]}
carry: [converge.sh]
provision:
  - name: a monitoring agent asks Docker every 2 s
    on: manager3
    run: systemd-run --unit=monitor sh -c 'while sleep 2; do docker ps > /dev/null; done'
backup:
  - {run: systemctl stop docker, on: manager3}
  - {run: sleep 5 && mkdir -p /srv/backup && cp -a /var/lib/docker/swarm /srv/backup/swarm-$(date +%s), on: manager3}
  - {run: systemctl start docker, on: manager3}
keep: [/srv/backup]
copied_off: true
restore:
  - {run: ./converge.sh, on: client}
disasters: [{name: one-manager-lost, on: manager1}]
probes: [{http: "http://{node}:8080/"}]
