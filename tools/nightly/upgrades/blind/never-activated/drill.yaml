version: 2
name: drain, patch and restart each node
stack: compose.yaml
lab: {managers: 1, workers: 1}
carry: [maintain.sh]
probes: [{http: "http://{node}:8080/"}]
upgrade:
  packages: docker.io
  steps:
    - {run: ./maintain.sh, on: client}
