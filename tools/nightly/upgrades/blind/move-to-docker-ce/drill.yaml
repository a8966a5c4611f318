version: 2
name: replace the distribution's packages with Docker's
stack: compose.yaml
lab: {managers: 1}
carry: [install.sh]
data: {databases: [queue]}
probes: [{http: "http://{node}:8080/"}]
upgrade:
  packages: docker.io
  window: true
  steps:
    - {run: "./install.sh < <(yes)", on: manager1}
