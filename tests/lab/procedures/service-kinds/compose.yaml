version: "3.8"
x-saver: &saver
  image: nginx
  stop_grace_period: 1s
  volumes: ["uploads:/uploads", "backups:/backups"]
services:
  web:
    image: nginx
    volumes: ["uploads:/uploads"]
    deploy: {mode: global}
  agent:
    <<: *saver
    deploy: {mode: global}
  bare:
    <<: *saver
    environment: {PATH: /nowhere}
    entrypoint: [/bin/sleep, "9999"]
    deploy: {placement: {constraints: [node.role == manager]}}  # or the disaster may move it away from its files
  nightly:
    <<: *saver
    entrypoint: [sh, -c, "date > /backups/nightly; echo nightly done"]
    deploy: {replicas: 0, restart_policy: {condition: none}}
  broken:
    <<: *saver
    environment: {PATH: /nowhere}
    entrypoint: [/bin/sh, -c, "echo cannot save; exit 7"]
    deploy: {replicas: 0, restart_policy: {condition: none}}
  job:
    <<: *saver
    entrypoint: [sh, -c, "date > /backups/job"]
    deploy: {mode: global-job}
volumes: {uploads: {}, backups: {}}
