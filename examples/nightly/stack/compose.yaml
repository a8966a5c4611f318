# A web server with a volume on every active node, and a database that a node label pins to the worker.
version: "3.8"
services:
  web:
    image: registry.shop.example/proxy:1
    ports: [{target: 80, published: 8080, mode: host}]
    configs: [{source: nginx, target: /etc/nginx/nginx.conf}]
    volumes: ["uploads:/uploads"]
    deploy: {mode: global, endpoint_mode: dnsrr}
  db:
    image: registry.shop.example/nightly-db:1
    secrets: [db_password]
    volumes: ["pgdata:/data"]
    deploy:
      endpoint_mode: dnsrr
      placement: {constraints: [node.labels.database == here]}
configs:
  nginx: {file: nginx.conf}
secrets:
  db_password: {external: true}
volumes:
  uploads:
  pgdata:
