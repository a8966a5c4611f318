version: 2
name: a role that also moves the sockets to daemon.json
stack: compose.yaml
lab: {managers: 1}
probes: [{http: "http://{node}:8080/"}]
upgrade:
  packages: docker-ce
  steps:
    - run: |
        set -e
        mkdir -p /etc/docker
        echo '{"hosts": ["fd://"]}' > /etc/docker/daemon.json
        printf '[Service]\nExecStart=\nExecStart=/usr/bin/dockerd --containerd=/run/containerd/containerd.sock\n' \
          > /etc/systemd/system/docker.service.d/override.conf
    - run: apt-get update && apt-get install --yes docker-ce docker-ce-cli containerd.io
