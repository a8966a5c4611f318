version: 2
name: a role with pinned packages
stack: compose.yaml
lab:
  managers: 1
  workers: 1
  nodes: {manager1: {hostname: swarm-m1}, worker1: {hostname: swarm-w1}}
client: {packages: [ansible-core]}
carry: [upgrade.yml, hosts.ini]
data: {volumes: [uploads]}
probes: [{http: "http://{node}:8080/"}]
upgrade:
  packages: docker-ce
  steps:
    - {run: ansible-playbook -i hosts.ini upgrade.yml, on: client}
