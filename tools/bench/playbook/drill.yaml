version: 2
name: the example's playbook
stack: ../cold_backup/stack.yml
lab: {managers: 3}
client: {packages: [ansible-core]}
carry: [../../../examples/upgrade/upgrade.yml, inventory]
probes: [{http: "http://{node}:8080/"}]
upgrade:
  packages: docker.io
  steps:
    - {run: ansible-playbook --inventory=inventory upgrade.yml, on: client}
