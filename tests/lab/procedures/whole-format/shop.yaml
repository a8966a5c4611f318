version: "3.8"
services:
  web:
    image: client:5000/shop
    ports: ["8080:80"]
    networks: [edge]
    secrets: [tls]
    deploy:
      placement: {constraints: [node.labels.disk == ssd]}
networks:
  edge: {external: true}
secrets:
  tls: {external: true}
