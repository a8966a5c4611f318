# A cold backup and restore of all managers, run by one playbook from outside the swarm.
# Read examples/procedures/README.md before using this in production.
# It fails the faults: destination-full, destination-down, interrupted, backup-damaged
# About the faults: Tested with one manager.
# It is warned of: quorum-lost-in-backup
version: 2
name: an Ansible playbook
stack: ../stack/compose.yaml
lab: {network: isolated}
client: {packages: [ansible-core]}
carry: [swarm.yaml]
backup:
  - run: ansible-playbook swarm.yaml --tags backup
    on: client
keep: [/srv/backup]
restore:
  - run: ansible-playbook swarm.yaml --tags restore
    on: client
disasters: [stack-removed]
probes:
  - http: "http://{node}:8080/"
    contains: hello
  - exec: cat /run/secrets/token
    service: web
    contains: no secret
