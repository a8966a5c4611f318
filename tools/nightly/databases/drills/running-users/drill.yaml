# Complete dumps are loaded while the applications run. Each reaches its server in another way.
# The restore saves them, because these servers are killed when they stop.
version: 2
name: a good restore under running applications
stack: compose.yaml
lab: {managers: 1, workers: 1, network: isolated}
data:
  databases:
    - {service: tcp, writer: false, max_lag: 0}
    - {service: unix, writer: false, max_lag: 0}
    - {service: inside, writer: false, max_lag: 0}
  exclude: [socket]
  seed:
    - run: for s in tcp unix inside; do seq -f 'set order:%g seed' 2000 | docker exec -i $(docker ps -qf name=app_$s) redis-cli --pipe; done
backup:
  - run: |
      set -e; mkdir -p /srv/backup
      for s in tcp unix inside; do docker exec $(docker ps -qf name=app_$s) redis-cli keys '*' > /srv/backup/$s; done
keep: [/srv/backup]
restore:
  - run: |
      set -e
      for s in tcp unix inside; do until docker exec $(docker ps -qf name=app_$s) redis-cli ping; do sleep 1; done; done
      for s in once job idle; do docker service update --force --detach app_$s; done
      sleep 15
  - run: |
      set -e
      for s in tcp unix inside; do sed 's/.*/set & seed/' /srv/backup/$s | docker exec -i $(docker ps -qf name=app_$s) sh -c 'redis-cli --pipe; redis-cli save; sleep 3'; done
disasters: [volumes-lost]
