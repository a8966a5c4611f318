# Right result: exit 0. The replacement worker joins, the pinned database starts empty on it, and the dump is loaded.
version: 2
name: mariadb-dump of a database that is pinned to a worker
stack: compose.yaml
lab: {managers: 1, workers: 1, network: isolated}
data:
  seed:
    - {service: db, run: 'mariadb -uroot -e "create database shop; use shop; create table orders as select seq id from seq_1_to_200"'}
  change:
    - {service: db, run: 'mariadb -uroot -e "insert into shop.orders values (1000 + $BACKUP)"'}
  queries:
    - {service: db, exec: 'mariadb -uroot -Ne "select * from shop.orders order by id"', volume: db}
backup:
  - on: worker1
    run: mkdir -p /srv/backup && docker exec $(docker ps -qf name=app_db) mariadb-dump -uroot --single-transaction --databases shop > /srv/backup/shop.sql
    timeout: 30
keep: [/srv/backup]
copied_off: true
restore:
  - run: docker node rm --force worker1
    timeout: 30
  - on: client
    run: ssh worker1 docker swarm join --token "$(ssh manager1 docker swarm join-token -q worker)" "$MANAGERS:2377"
    timeout: 30
  - on: worker1
    run: |
      until db=$(docker ps -qf name=app_db -f health=healthy) && [ -n "$db" ]; do sleep 1; done
      docker exec -i $db mariadb -uroot < /srv/backup/shop.sql
    timeout: 90
disasters: [worker-lost]
