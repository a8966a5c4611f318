version: 2
name: a Redis with a job queue
stack: compose.yaml
lab: {managers: 1, network: isolated}
carry: [procedure.sh]
data:
  databases: [redis]
  seed:
    - {service: redis, run: 'for n in $(seq 300); do echo "set account:$n $n"; echo "set job:$n mail"; echo "rpush queue $n"; done | redis-cli'}
  traffic:
    - {name: count a visit, service: redis, run: redis-cli incr visits}
backup: [{run: bash procedure.sh backup}]
keep: [/srv/backup]
restore: [{run: bash procedure.sh restore}]
disasters: [volumes-lost]
