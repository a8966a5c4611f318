# A cold backup that renames its archive when it is complete. The restore falls back on an older one.
version: 2
name: atomic-tar
stack: ../compose.yaml
lab: {managers: 1, network: isolated}
carry: [backup.sh, restore.sh]
data:
  volumes: [site]
  accept_unproven: [site]  # stack-removed does not destroy it
  change:
    - {service: web, run: head -c 300000 /dev/urandom > /srv/site/upload-$BACKUP}
backup: [{run: ./backup.sh}]
keep: [/srv/backup]
restore: [{run: ./restore.sh}]
disasters: [stack-removed]
probes: [{tcp: "{node}:8080"}]
