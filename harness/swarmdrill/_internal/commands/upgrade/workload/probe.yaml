# Receives the load of --from-backup, and of a drill without an HTTP probe. Swarm assigns ports from 30000 upwards.
version: "3.8"

services:
  probe:
    image: nginx
    stop_grace_period: 1s
    deploy: {mode: global}
    ports:
      - {target: 80, published: 29999, mode: host}

networks:
  default: {name: swarmdrill-load}  # comparisons ignore this prefix, and a step may prune the network
