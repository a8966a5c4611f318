version: 2
name: stop all services, and upgrade all nodes at once
stack: compose.yaml
lab: {managers: 1}
client: {packages: [ansible-core]}
carry: [in-place.sh, packages.yml]
probes: [{http: "http://{node}:8080/"}]
upgrade:
  packages: docker.io
  window: true
  steps:
    - {run: DOCKER_HOST=ssh://manager1 ./in-place.sh, on: client}
