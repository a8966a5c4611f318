version: 2
name: one server is moved
stack: site-compose.yaml
lab: {managers: 1, network: isolated}
data:
  volumes: [site]
  seed: [{service: web, run: echo hello > /usr/share/nginx/html/index.html}]
backup:
  - run: systemctl stop docker.socket docker
  - run: mkdir -p /srv/backup && tar -cf /srv/backup/docker.tar --exclude=backingFsBlockDev -C /var/lib/docker swarm volumes
  - run: systemctl start docker
keep: [/srv/backup]
copied_off: true
restore:
  - run: systemctl stop docker.socket docker
  - run: rm -rf /var/lib/docker/{swarm,volumes} && tar -xf /srv/backup/docker.tar -C /var/lib/docker
  - run: systemctl start docker
disasters: [new-machines]
probes: [{http: "http://{node}:8080/", contains: hello}]
