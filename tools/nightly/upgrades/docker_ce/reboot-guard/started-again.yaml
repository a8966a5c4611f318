# The procedure of drill.yaml, after following the advice of its NO-GO.
version: 2
name: upgrade and reboot behind a guard, and start the proxy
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
    - run: until docker start proxy; do sleep 2; done
      timeout: 5m
