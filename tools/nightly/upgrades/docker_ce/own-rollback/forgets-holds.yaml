# The upgrade ends by holding Docker's packages. apt refuses this rollback, with Docker already stopped.
version: 2
name: a rollback that forgets the holds
stack: compose.yaml
lab:
  managers: 1
  nodes: {manager1: {hostname: swarm-m1}}
probes: [{http: "http://{node}:8080/"}]
upgrade:
  packages: docker-ce
  steps:
    - run: apt-get update && apt-get install --yes docker-ce docker-ce-cli containerd.io
    - run: apt-mark hold docker-ce docker-ce-cli containerd.io
  rollback:
    - run: systemctl stop docker.socket docker
    - run: apt-get install --yes --allow-downgrades 'docker-ce=5:26.1.5-*' 'docker-ce-cli=5:26.1.5-*' 'containerd.io=1.7.*'
    - run: systemctl start docker
