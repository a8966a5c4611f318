version: 1
name: the backup service
stack: compose.yaml
lab: {managers: 1, network: isolated}
data:
  volumes: [uploads]
  seed: [{service: web, run: head -c 100000 /dev/urandom > /uploads/photo}]
backup:
  - {service: backup, run: rm -rf /backups/last && cp -a /uploads /backups/last}
keep: [backups]
restore:
  - {service: backup, run: cp -a /backups/last/. /uploads}
  - run: docker service update --force --detach app_web
disasters: [volumes-lost]
