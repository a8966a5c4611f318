version: 2
name: run the upgrade script on each server
stack: compose.yaml
lab:
  managers: 1
  workers: 1
  nodes: {manager1: {hostname: ctl1}, worker1: {hostname: db1}}
carry: [upgrade-node.sh]
data: {databases: [db]}
probes: [{http: "http://{node}:8080/"}]
upgrade:
  packages: docker.io
  steps:
    - {run: ./upgrade-node.sh, on: manager1}
    - {run: docker node update --availability drain db1, on: manager1}
    - {run: ./upgrade-node.sh, on: worker1}
    - {run: docker node update --availability active db1, on: manager1}
