version: "3.8"
x-without-amcheck: &without-amcheck
  image: cases/pg:1
  configs: [{source: amcheck, target: /usr/share/postgresql/15/extension/amcheck.control}]
  healthcheck: {test: [CMD, pg_isready, -h, 127.0.0.1], interval: 3s, start_period: 3m}
  deploy: {endpoint_mode: dnsrr}
x-idle: &idle
  image: cases/tools:1
  command: [sleep, "86400"]
  stop_signal: SIGKILL
  deploy: {endpoint_mode: dnsrr}
services:
  dumped: {<<: *without-amcheck, volumes: ["dumped:/var/lib/postgresql/data"]}
  copied: {<<: *without-amcheck, volumes: ["copied:/var/lib/postgresql/data"]}
  locked: {image: "cases/redis:1", volumes: ["locked:/data"], deploy: {endpoint_mode: dnsrr}}
  idle: {<<: *idle, volumes: ["idle:/data"]}
  wiki: {<<: *idle, volumes: ["/mnt/nas/wiki:/data"]}
configs: {amcheck: {file: amcheck.control}}
volumes: {dumped: {}, copied: {}, locked: {}, idle: {}}
