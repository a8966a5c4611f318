version: "3.8"
services:
  db:
    image: cases/pg:1
    volumes: ["pgdata:/var/lib/postgresql/data"]
    healthcheck: {test: [CMD, pg_isready, -h, 127.0.0.1], interval: 20s, start_period: 10m}
    deploy: {placement: {constraints: [node.role == worker]}}
  web:
    image: cases/pg:1
    command: sh /application.sh
    stop_signal: SIGKILL
    configs: [{source: application, target: /application.sh}]
    ports: ["8080:8000"]
    deploy: {placement: {constraints: [node.role == manager]}}
configs: {application: {file: application.sh}}
volumes: {pgdata: {}}
