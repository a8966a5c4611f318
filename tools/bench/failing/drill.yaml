# A correct cold backup. The benchmark adds a call of plant.sh to the restore, or to the start of the new engine.
version: 1
name: pages
stack: stack.yml
lab: {managers: 1, network: isolated}
carry: [plant.sh]
prepare:
  - run: mkdir -p /srv/flags /srv/backup
data:
  volumes: [pages]
  exclude: [/srv/flags]
  seed:
    - run: echo welcome > /var/lib/docker/volumes/app_pages/_data/home.html
backup:
  - run: systemctl stop docker.socket docker
  - run: rm -rf /srv/backup/* && cp -a /var/lib/docker/swarm /var/lib/docker/volumes /srv/backup
  - run: systemctl start docker
keep: [/srv/backup]
restore:
  - run: systemctl stop docker.socket docker
  - run: rm -rf /var/lib/docker/swarm /var/lib/docker/volumes && cp -a /srv/backup/* /var/lib/docker
  - run: systemctl start docker
disasters: [volumes-lost]
probes: [{http: "http://{node}:8080/pages/home.html"}]
