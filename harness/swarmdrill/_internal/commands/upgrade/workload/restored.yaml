# The drill of --from-backup. upgrade.restored restores the user's swarm first, and starts Docker after these steps.
version: 2
name: the upgrade
stacks: [{name: swarmdrill, file: probe.yaml}]
lab: {network: isolated}
# The copy holds the user's secrets, so it stays on the node. The data root survives a node's replacement.
backup:
  - run: systemctl stop docker.socket docker
  - run: cd "$(data-root)" && rm -rf swarm-backup && cp -a swarm swarm-backup
restore:
  - run: systemctl stop docker.socket docker
  - run: cd "$(data-root)" && rm -rf swarm && cp -a swarm-backup swarm
probes:
  - http: "http://{node}:29999/"
