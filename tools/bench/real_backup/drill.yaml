version: 2
name: office
stack: stack.yml
lab: {managers: 1}
carry: [restore.sh]
data:
  volumes: [uploads]
  databases: [db]
  queries:
    - {name: invoices, service: db, exec: psql -U postgres -qAtc 'SELECT count(*) FROM invoices', min: 1000}
  backup_files: {uploads: uploads-*.tar.gz, db: db-*.sql.gz}
backup:
  - run: mkdir -p /srv/backup && tar -czf /srv/backup/uploads-$(date +%F).tar.gz -C /var/lib/docker/volumes/app_uploads/_data .
  - run: docker exec $(docker ps -qf name=app_db) pg_dump -U postgres | gzip > /srv/backup/db-$(date +%F).sql.gz
keep: [/srv/backup]
restore:
  - run: ./restore.sh
disasters: [volumes-lost]
