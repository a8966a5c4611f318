version: 1
name: a copy made by a service
stack: compose.yaml
lab: {managers: 1, network: isolated}
data:
  volumes: [uploads]
  seed:
    - {service: web, run: head -c 100000 /dev/urandom > /uploads/photo}
  queries:  # shows that the running service can read the restored file
    - {name: photo, service: web, exec: sha256sum /uploads/photo}
backup:
  - {service: backup, run: rm -rf /backups/last && cp -a /uploads /backups/last}
keep: [backups]
restore:
  - {service: backup, run: cp -a /backups/last/. /uploads}
disasters: [volumes-lost]
