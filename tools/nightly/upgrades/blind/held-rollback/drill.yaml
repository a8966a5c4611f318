version: 2
name: install and hold a version, and go back
stack: compose.yaml
lab: {managers: 1}
carry: [install.sh, back.sh]
probes: [{http: "http://{node}:8080/"}]
upgrade:
  packages: docker-ce
  window: true
  steps:
    - {run: ./install.sh 28.5.2, on: manager1}
  rollback:
    - {run: ./back.sh 26.1.5, on: manager1}
