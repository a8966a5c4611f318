version: 2
name: provision all managers again with a newer version
stack: compose.yaml
lab: {managers: 3}
client: {packages: [ansible-core]}
carry: [provision.yml]
probes: [{http: "http://{node}:8080/"}]
upgrade:
  packages: docker-ce
  steps:
    - {run: ansible-playbook provision.yml, on: client}
