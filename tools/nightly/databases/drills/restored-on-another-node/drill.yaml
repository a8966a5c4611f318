# Right result: exit 0, with a note. The worker is gone for good, and the manager takes over its data and its label.
version: 2
name: a surviving node takes over
stack: compose.yaml
lab: {managers: 1, workers: 1, network: isolated, nodes: {worker1: {role: worker, labels: {data: "true"}}}}
probes: [{tcp: "{node}:8080"}]
data:
  volumes: [uploads]
  seed:
    - {service: web, run: 'for n in $(seq 20); do head -c 20000 /dev/urandom > /data/photo$n; done'}
backup:
  - on: client
    run: ssh worker1 tar -cz -C /var/lib/docker/volumes/app_uploads/_data . | ssh manager1 'mkdir -p /srv/backup && cat > /srv/backup/uploads.tgz'
keep: [/srv/backup]
copied_off: true
restore:
  - run: |
      set -e
      docker node rm --force worker1
      docker volume create app_uploads
      tar -xzpf /srv/backup/uploads.tgz --numeric-owner -C /var/lib/docker/volumes/app_uploads/_data
      docker node update --label-add data=true manager1
      docker service update -d --constraint-rm 'node.hostname == worker1' --constraint-add 'node.hostname == manager1' app_pinned
disasters: [worker-lost]
