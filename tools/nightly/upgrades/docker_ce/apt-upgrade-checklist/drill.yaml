version: 2
name: drain, apt upgrade, reboot if required
stack: compose.yaml
lab:
  managers: 1
  workers: 1
  nodes: {manager1: {hostname: swarm-m1}, worker1: {hostname: swarm-w1}}
carry: [patch.sh]
data: {volumes: [uploads]}
probes: [{http: "http://{node}:8080/"}]
upgrade:
  packages: docker-ce
  steps:
    - {run: ./patch.sh, on: client, timeout: 10m}
