version: "3.8"
services:
  primary:
    image: cases/redis:1
    command:
      - sh
      - -c
      - |
        delay=0; [ ! -f dump.rdb ] || delay=35
        exec redis-server --protected-mode no --save '' --repl-diskless-sync-delay $$delay
    volumes: ["primary:/data"]
    deploy: {endpoint_mode: dnsrr}
  replica:
    image: cases/redis:1
    command: redis-server --replicaof primary 6379 --save ''
    volumes: ["replica:/data"]
    deploy: {endpoint_mode: dnsrr}
volumes: {primary: {}, replica: {}}
