version: "3.8"
services:
  db:
    image: cases/redis:1
    command: [redis-server, --protected-mode, "no"]
    volumes: ["data:/data"]
    deploy: {placement: {constraints: [node.role == worker]}}
  web:
    image: cases/redis:1
    command: sh /application.sh
    stop_signal: SIGKILL
    configs: [{source: application, target: /application.sh}]
    ports: ["8080:8000"]
    deploy: {placement: {constraints: [node.role == manager]}}
configs: {application: {file: application.sh}}
volumes: {data: {}}
