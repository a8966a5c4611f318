version: 2
name: release, pin and hold five packages
stack: compose.yaml
lab:
  managers: 1
  nodes: {manager1: {hostname: vps}}
carry: [upgrade.sh]
prepare:
  - run: apt-mark hold docker-ce docker-ce-cli containerd.io docker-compose-plugin docker-buildx-plugin
  - run: docker run --detach --name=proxy --restart=always --publish=8443:80 nginx
data: {databases: [db]}
probes: [{http: "http://{node}:8080/"}]
upgrade:
  packages: docker-ce
  window: true
  steps:
    - {run: ./upgrade.sh, on: manager1}
