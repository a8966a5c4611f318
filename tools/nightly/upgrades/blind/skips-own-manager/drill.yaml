version: 2
name: upgrade the other nodes from a manager
stack: compose.yaml
lab:
  managers: 1
  workers: 1
  nodes:
    manager1: {hostname: ctl-1}
    worker1: {hostname: app-1}
carry: [rolling.sh]
probes: [{http: "http://{node}:8080/"}]
upgrade:
  packages: docker-ce
  steps:
    - {run: ./rolling.sh ctl-1, on: client}
