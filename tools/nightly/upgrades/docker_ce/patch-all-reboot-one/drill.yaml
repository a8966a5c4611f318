version: 2
name: patch all hosts, reboot one at a time
stack: compose.yaml
lab:
  managers: 3
  nodes: {manager1: {hostname: swarm-m1}, manager2: {hostname: swarm-m2}, manager3: {hostname: swarm-m3}}
client: {packages: [ansible-core]}
carry: [upgrade.yml]
data: {volumes: [uploads]}
probes: [{http: "http://{node}:8080/"}]
upgrade:
  packages: docker-ce
  steps:
    - {name: stand in for a new kernel, run: touch /var/run/reboot-required, on: all}
    - {run: ansible-playbook upgrade.yml, on: client}
