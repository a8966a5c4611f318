version: "3.8"
services:
  sleeper:
    image: sleeper:1
    networks: [edge]
    environment: {DB_PASSWORD: hunter2}
    stop_grace_period: 1s
networks:
  edge: {external: true}
