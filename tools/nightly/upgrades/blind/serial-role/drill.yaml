version: 2
name: provision the nodes again with newer packages
stack: compose.yaml
lab: {managers: 1, workers: 1}
client: {packages: [ansible-core]}
carry: [provision.yml]
data: {databases: [queue]}
probes: [{http: "http://{node}:8080/"}]
upgrade:
  packages: docker.io
  steps:
    - {run: ansible-playbook provision.yml, on: client}
