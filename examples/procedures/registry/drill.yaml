# Copies a registry's storage to an SSH server. It does not back up the swarm.
# Read examples/procedures/README.md before using this in production.
# It fails the faults: backup-damaged
# It is warned of: nothing
version: 2
name: a registry, copied over ssh
stack: compose.yaml
lab: {managers: 1, network: isolated}
servers:
  registry: {host: "registry.lab.test:5000"}
  sftp: {host: vault.lab.test, directories: [/srv/backup]}
variables: {IMAGE: "registry.lab.test:5000/web:1"}
prepare:
  - run: docker tag nginx $IMAGE && docker push $IMAGE && docker rmi $IMAGE
data:
  change: # gives each backup something new to copy
    - run: docker tag $IMAGE $IMAGE.$BACKUP && docker push $IMAGE.$BACKUP && docker rmi $IMAGE.$BACKUP
backup:
  - {run: "rsync -a /var/lib/registry vault.lab.test:/srv/backup/", on: client}
restore:
  - {run: "scp -r vault.lab.test:/srv/backup/registry /var/lib/", on: client}
disasters: [registry-lost]
