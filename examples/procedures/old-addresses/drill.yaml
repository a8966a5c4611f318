# A cold backup, restored on new machines that take over the old IP addresses.
# Read examples/procedures/README.md before using this in production.
# It fails the faults: destination-full, destination-down, interrupted, killed
# About the faults: Tested with one manager. backup-damaged does not apply.
# It is warned of: quorum-lost-in-backup
version: 2
name: new machines with the old addresses
stack: ../stack/compose.yaml
lab: {network: isolated}
carry: [take-address.sh]
backup:
  - run: systemctl stop docker.socket docker
  - run: rm -rf /srv/backup && cp -a /var/lib/docker/swarm /srv/backup
  - run: systemctl start docker
keep: [/srv/backup]
copied_off: true
restore:
  - run: systemctl stop docker.socket docker
  - run: ./take-address.sh
  - run: rm -rf /var/lib/docker/swarm && cp -a /srv/backup /var/lib/docker/swarm
  - run: systemctl start docker
disasters: [new-machines]
probes:
  - http: "http://{node}:8080/"
    contains: hello
  - exec: cat /run/secrets/token
    service: web
    contains: no secret
