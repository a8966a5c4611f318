# The stack has VIPs and an ingress port, and the drill has no probe.
version: 1
name: pg_dump behind the load balancers
stack: compose.yaml
lab: {managers: 1, workers: 1, network: isolated}
carry: [break-network]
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
  - name: stop the application
    run: |
      docker service scale --detach app_web=0
      while [ -n "$(docker ps -qf name=app_web)" ]; do sleep 1; done
  - name: load the dump
    run: |
      until db=$(docker ps -qf name=app_db -f health=healthy) && [ -n "$db" ]; do sleep 1; done
      docker exec -i $db psql -q -v ON_ERROR_STOP=1 < /srv/backup/db.sql
    on: worker1
  - run: docker service update --quiet --replicas=1 app_web
  - {run: ./break-network nothing, on: manager1}
disasters: [volumes-lost]
