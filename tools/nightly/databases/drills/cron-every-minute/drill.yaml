version: 2
name: a mail queue with a cron job
stack: compose.yaml
lab: {managers: 1, network: isolated}
carry: [procedure.sh]
data:
  databases: [db]
  seed:
    - service: db
      run: |
        psql -c "create table orders (id serial primary key, v text); insert into orders(v) select md5(n::text) from generate_series(1, 500) n;"
        for n in $(seq 0 11); do echo "create table outbox$n (id serial primary key); insert into outbox$n default values;"; done | psql
  traffic:
    - {name: queue a mail, service: web, run: 'for n in $(seq 0 11); do echo "insert into outbox$n default values;"; done | psql'}
backup: [{run: bash procedure.sh backup}]
keep: [/srv/backup]
restore: [{run: bash procedure.sh restore}]
disasters: [volumes-lost]
