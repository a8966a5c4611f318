# The manager boots drained, so Docker cannot attach the proxy to its overlay, and never tries again.
version: 2
name: upgrade and reboot behind a guard
stack: compose.yaml
lab: {managers: 1}
carry: [install-guard.sh]
external: {networks: [edge]}
provision: [{run: ./install-guard.sh}]
data:
  seed:
    - name: the panel's proxy is a plain container on the overlay
      run: docker run -d --name proxy --restart always --network edge -p 8443:80 --pull never nginx
      on: manager1
probes: [{http: "http://{node}:8080/"}]
upgrade:
  packages: docker-ce
  steps:
    - run: apt-get update && apt-get install -y --only-upgrade docker-ce docker-ce-cli containerd.io
    - run: reboot
    - run: until curl -fs -o /dev/null http://127.0.0.1:8080/; do sleep 2; done; sleep 40; docker ps -a
      timeout: 5m
