# The application calls its sequence itself. The dump leaves out the comments, and the rows of one table.
version: 2
name: pg_dump of a database with its own sequence
stack: compose.yaml
lab: {managers: 1, network: isolated}
data:
  databases:
    - {service: db, ignore: [postgres.visits, sessions]}
  seed:
    - service: db
      run: |
        psql -c "create sequence ids; create table orders (id int primary key, note text);
          insert into orders select nextval('ids'), 'paid' from generate_series(1, 500);
          comment on table orders is 'Orders'; create table visits as select generate_series(1, 30)"
backup:
  - run: |
      mkdir -p /srv/backup
      docker exec $(docker ps -qf name=app_db) pg_dump --no-comments --exclude-table-data=visits > /srv/backup/db.sql
keep: [/srv/backup]
restore:
  - name: load the dump
    run: |
      until db=$(docker ps -qf name=app_db -f health=healthy) && [ -n "$db" ]; do sleep 1; done
      cat /srv/backup/db.sql | docker exec -i $db psql -q -v ON_ERROR_STOP=1
judge: {accept: [database-detail-lost db]}
disasters: [volumes-lost]
