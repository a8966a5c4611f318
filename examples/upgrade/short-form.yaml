version: 2
name: drain, upgrade and reboot each node
stack: compose.yaml
lab: {managers: 3, network: isolated}
data:
  databases: [db]
probes: [{http: "http://{node}:8080/"}]
upgrade:
  before:
    - run: docker node update --availability drain "$(docker info --format '{{.Swarm.NodeID}}')"
    - name: wait until the tasks have left
      run: while docker ps --quiet --filter is-task=true | grep -q .; do sleep 1; done
  reboot: true
  after:
    - name: activate the node, as soon as it has rejoined and there is a leader
      run: until docker node update --availability active "$(docker info --format '{{.Swarm.NodeID}}')"; do sleep 2; done
    - name: wait until it serves again
      run: until curl --silent --fail http://127.0.0.1:8080/; do sleep 1; done
