version: 2
name: upgrade the drained managers, and then the workers
stack: compose.yaml
lab: {managers: 1, workers: 2}
probes: [{http: "http://{node}:8080/"}]
x-upgrade: &upgrade |
  set -e
  while [ -n "$(docker container ls --quiet)" ]; do sleep 1; done
  sudo service docker stop
  sudo tar -czf /root/old-engine.tgz "$(command -v dockerd)"
  sudo apt-get update
  sudo apt-get install --yes docker.io docker-cli containerd
  sudo service docker start
upgrade:
  packages: docker.io
  steps:
    - {run: docker node update --availability drain manager1, on: manager1}
    - {name: upgrade the manager, run: *upgrade, on: manager1}
    - {run: docker node update --availability active manager1 && docker service ps app_web app_client, on: manager1}
    - {run: docker node update --availability drain worker1, on: manager1}
    - {name: upgrade the first worker, run: *upgrade, on: worker1}
    - {run: docker node update --availability active worker1, on: manager1}
    - {run: docker node update --availability drain worker2, on: manager1}
    - {name: upgrade the second worker, run: *upgrade, on: worker2}
    - {run: docker node update --availability active worker2, on: manager1}
