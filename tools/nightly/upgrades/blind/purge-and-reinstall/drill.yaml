version: 2
name: reinstall Docker, and deploy again
stack: compose.yaml
lab: {managers: 1}
client: {packages: [ansible-core]}
carry: [reinstall.yml, compose.yaml]
data: {databases: [db]}
probes: [{http: "http://{node}:8080/"}]
judge: {ids: any}
upgrade:
  packages: docker.io
  window: true
  steps:
    - {run: ansible-playbook reinstall.yml, on: client}
    - {run: docker stack deploy --compose-file compose.yaml app, on: manager1}
