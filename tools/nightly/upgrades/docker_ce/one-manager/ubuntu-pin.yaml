version: 2
name: a pin to Ubuntu's version, in a script that ignores errors
stack: compose.yaml
lab: {managers: 1}
probes: [{http: "http://{node}:8080/"}]
upgrade:
  packages: docker-ce
  steps:
    - run: apt-get install --yes docker-ce=5:28.5.2-1~ubuntu.24.04~noble; systemctl restart docker
