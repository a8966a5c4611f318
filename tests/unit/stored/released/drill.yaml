# yaml-language-server: $schema=./drill.schema.json
# What `swarmdrill certify` drills: it deploys this stack in a lab, runs this backup twice, lets each disaster happen,
# runs this restore, and says whether everything is back.
version: 1
name: "the backup of store"
stack: "compose.yaml"
#lab: {managers: 3, workers: 1, engine: "26.1.5", autolock: false}

# Machines have the image nginx and no other. Give yours as archives (`docker save`), or say `certify --registry`; the
# password of a login comes from the environment.
#images: [images.tar]
#logins: [{registry: registry.example.com, username: ci, password_env: REGISTRY_PASSWORD}]

# Files that the steps need, copied to /opt/procedure on every machine.
#carry: [backup.sh, restore.sh]

# A step is a shell line, run as root: on managers, workers, all, leader, followers, any-follower, client, or manager1;
# together, one-by-one, or rolling: one after another, each when all nodes are ready again.
backup:
  - run: systemctl stop docker.socket docker
  - run: rm -rf /srv/backup && cp -a /var/lib/docker/swarm /srv/backup
  - run: systemctl start docker

# What is carried off each machine after a backup, and laid there again before the restore.
keep: [/srv/backup]

restore:
  - run: systemctl stop docker.socket docker
  - run: rm -rf /var/lib/docker/swarm && cp -a /srv/backup /var/lib/docker/swarm
  - run: systemctl start docker

# Each is a drill of its own. There are also secrets-removed, one-manager-lost, quorum-lost, new-machines, bad-update
# and swarm-left.
disasters: [stack-removed, all-managers-lost]

# What shows that your users are served. A port of the ingress mesh needs a kernel with IPVS: --publish-as-host does
# without.
# See that each is a page that your service has.
probes:
  - http: "http://{node}:8080/"

# What you can bear at most: from the first step of the restore until users are served, and outages during a backup.
#targets: {rto: 120s, management_outage: 60s, service_outage: 60s}
