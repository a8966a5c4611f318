version: "3.8"
services:
  web:
    image: nginx
    volumes: ["site:/site"]
    deploy:
      placement: {constraints: [node.hostname == worker1]}
  backup:
    image: nginx
    command: [sh, /backup.sh]
    configs: [{source: script, target: /backup.sh}]
    volumes: ["site:/site", "archive:/archive"]
    deploy:
      mode: replicated-job
      restart_policy: {condition: none}
      placement: {constraints: [node.hostname == worker1]}
configs:
  script: {file: backup.sh}
volumes: {site: {}, archive: {}}
