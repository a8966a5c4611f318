# A host-mode port and DNS round robin let this run on kernels without IPVS too.
version: "3.8"
services:
  proxy:
    image: registry.shop.example/proxy:1
    ports: [{target: 80, published: 8080, mode: host}]
    configs: [{source: nginx, target: /etc/nginx/nginx.conf}]
    # Tasks stay with their volumes, and keep serving while the backup stops the manager.
    deploy: &on-the-worker
      endpoint_mode: dnsrr
      placement: {constraints: [node.hostname == worker1]}
  app:
    image: registry.shop.example/app:1
    secrets: [db_password]
    volumes: ["uploads:/uploads"]
    deploy: *on-the-worker
  db:
    image: registry.shop.example/db:1
    secrets: [db_password]
    volumes: ["pgdata:/data"]
    deploy: *on-the-worker
configs:
  nginx: {file: nginx.conf}
secrets:
  db_password: {external: true}
volumes:
  uploads:
  pgdata:
