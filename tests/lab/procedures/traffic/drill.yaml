version: 2
stack: compose.yaml
lab: {managers: 1, network: isolated}
carry: [input.txt]
probes: [{http: "http://{node}:8080/"}]
data:
  volumes: [uploads]
  accept_unproven: [sign-up]
  seed:
    - {service: web, run: chmod 777 /uploads}
    - {service: web, user: 33, stdin_file: input.txt, run: cat > /uploads/seeded}
  traffic:
    - {service: web, user: 33, run: date > /uploads/$(date +%s%N)}
    - {service: browser, run: "sleep 771 > /dev/null 2>&1 &", pause: 5s}
    - {run: "docker exec --detach $(docker ps -qf name=app_browser) sleep 772; setsid sleep 773 &", pause: 5s}
    - {name: sign-up, on: client, run: mkdir /tmp/only-once}
backup:
  - run: pgrep -fx 'sleep 771' && pgrep -fx 'sleep 772' && pgrep -fx 'sleep 773'
  - run: |
      web=$(docker ps -qf name=app_web)
      docker pause $web
      mkdir -p /srv/backup
      tar -cf /srv/backup/uploads.tar -C /var/lib/docker/volumes/app_uploads/_data .
      sleep 2
      docker unpause $web
keep: [/srv/backup]
restore:
  - run: "! pgrep -fx 'sleep 77[123]'"
  - run: tar -xf /srv/backup/uploads.tar -C /var/lib/docker/volumes/app_uploads/_data
  - {service: web, user: 33, stdin_file: input.txt, run: grep -f - /uploads/seeded && test -O /uploads/seeded}
  - {service: job, user: 33, stdin_file: input.txt, run: grep carried && grep "^Uid:.33" /proc/self/status}
  - run: docker service update --force --detach app_web
disasters: [volumes-lost]
rounds: 2
