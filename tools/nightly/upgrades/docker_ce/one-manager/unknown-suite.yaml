version: 2
name: a suite that Docker does not have
stack: compose.yaml
lab: {managers: 1}
probes: [{http: "http://{node}:8080/"}]
upgrade:
  packages: docker-ce
  steps:
    - run: |
        echo 'deb https://download.docker.com/linux/ubuntu wilma stable' > /etc/apt/sources.list.d/docker.list
        apt-get update && apt-get install --yes docker-ce
