# Ingress is dead on the manager for as long as it runs a newer Docker than the worker, as in moby/moby#35941.
version: 1
name: an upgrade that interrupts ingress
stack: compose.yaml
lab: {managers: 1, workers: 1, network: isolated}
carry: [break-network, compose.yaml, application.sh]
prepare:
  - {run: systemd-run "$PWD/break-network" ingress-while-newer, on: manager1}
data:
  databases: [db]
  seed:
    - service: db
      run: |
        psql -c "create table orders (id serial primary key, state text);
          insert into orders (state) select 'new' from generate_series(1, 5000)"
backup:
  - run: mkdir -p /srv/backup && docker exec $(docker ps -qf name=app_db) pg_dump --clean --if-exists > /srv/backup/db.sql
    on: worker1
keep: [/srv/backup]
restore:
  - name: deploy the stack without the application
    run: |
      echo '{version: "3.8", services: {web: {deploy: {replicas: 0}}}}' > stopped.yaml
      docker stack deploy --resolve-image=never -c compose.yaml -c stopped.yaml app
  - name: load the dump
    run: |
      until db=$(docker ps -qf name=app_db -f health=healthy) && [ -n "$db" ]; do sleep 1; done
      docker exec -i $db psql -q -v ON_ERROR_STOP=1 < /srv/backup/db.sql
    on: worker1
  - run: docker service update --quiet --replicas=1 app_web
judge: {ids: any}
probes: [{http: "http://{node}:8080/", contains: shop}]
