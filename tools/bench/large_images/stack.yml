# 1 GB of images. The application's is a whole Debian system; the others hold one program with its libraries.
version: "3.8"
services:
  notes:
    image: cases/tools:1
    deploy: {mode: global, endpoint_mode: dnsrr}
  app:
    image: shop-packages:trixie
    command: [python3, -m, http.server, --directory, /usr/share/doc]
    deploy: {replicas: 2, endpoint_mode: dnsrr}
  worker:
    image: registry.shop.example/app:1
    command: [sleep, infinity]
    deploy: {endpoint_mode: dnsrr}
  cache:
    image: cases/redis:1
    deploy: {endpoint_mode: dnsrr}
  db:
    image: cases/pg:1
    environment: {POSTGRES_PASSWORD: only-an-example}
    volumes: ["db:/var/lib/postgresql/data"]
    deploy:
      endpoint_mode: dnsrr
      placement: {constraints: [node.hostname == worker1]}
  documents:
    image: cases/mongo:1
    volumes: ["documents:/data/db"]
    deploy:
      endpoint_mode: dnsrr
      placement: {constraints: [node.hostname == worker2]}
volumes:
  db:
  documents:
