version: 2
name: the volume is removed and created again
stack: site-compose.yaml
lab: {managers: 1, network: isolated}
data:
  volumes: [site]
  accept_unproven: [site]  # data-damaged destroys only a part of it
  seed:
    - {service: web, run: echo hello > /usr/share/nginx/html/index.html}
    - {service: web, run: head -c 20000 /dev/urandom > /usr/share/nginx/html/photo}
backup:
  - run: mkdir -p /srv/backup && tar -czf /srv/backup/site.tgz -C /var/lib/docker/volumes/app_site/_data .
keep: [/srv/backup]
restore:
  - run: docker service scale app_web=0
  - run: while [ -n "$(docker ps -q -f volume=app_site)" ]; do sleep 1; done; sleep 10
  - run: docker volume rm app_site && docker volume create --label com.docker.stack.namespace=app app_site
  - run: tar -xzf /srv/backup/site.tgz -C /var/lib/docker/volumes/app_site/_data
  - run: docker service scale app_web=1
disasters: [data-damaged]
probes: [{http: "http://{node}:8080/", contains: hello}]
