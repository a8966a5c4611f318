version: 2
name: raise the pins in apt's preferences
stack: compose.yaml
lab:
  managers: 3
  nodes:
    manager1: {hostname: swarm-a}
    manager2: {hostname: swarm-b}
    manager3: {hostname: swarm-c}
client: {packages: [ansible-core]}
carry: [engine.yml]
data: {databases: [queue]}
probes: [{http: "http://{node}:8080/"}]
upgrade:
  packages: docker-ce
  steps:
    - {run: "ansible-playbook engine.yml --extra-vars 'release=5:28.5.2*'", on: client}
