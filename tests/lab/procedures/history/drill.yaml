# The backup's first steps fail unless the swarm has the history that it should, and its own settings.
version: 1
stack: compose.yaml
lab: {managers: 1, workers: 1, network: isolated}
prepare:
  - {on: manager1, run: docker swarm update --snapshot-interval 9000 --max-snapshots 2}
data:
  accept_unproven: [site]  # page-deleted destroys only a part of it
  queries: [{service: web, exec: cat /data/index.html}]
  seed:
    - {service: web, run: echo hello > /data/index.html}
backup:
  - on: manager1
    run: |
      set -ex
      raft=/var/lib/docker/swarm/raft
      test ! -e $raft/wal-v3-encrypted/0000000000000000-0000000000000000.wal
      ls $raft/snap-v3-encrypted | tail -n 1 >> /root/snapshots
      test -z "$(uniq -d /root/snapshots)"
      test "$(docker info -f '{{.Swarm.Cluster.Spec.Raft.SnapshotInterval}} {{.Swarm.Cluster.Spec.Raft.KeepOldSnapshots}}')" = "9000 2"
      test -z "$(docker secret ls -q -f name=swarmdrill-ballast)"
      for spec in Spec PreviousSpec; do
        test "$(docker service inspect app_web -f "{{.$spec.UpdateConfig.Order}} {{.$spec.UpdateConfig.Delay}} {{.$spec.TaskTemplate.Placement.Constraints}}")" = "start-first 7s []"
      done
      test "$(docker service ps app_web --format '{{.Node}}' | sort -u | wc -l)" = 1
      test "$(docker service ps app_web --format '{{.CurrentState}}' | cut -d' ' -f1 | sort | xargs)" = "Running Shutdown"
      test "$(docker service ps -q app_cache | wc -l)" = 1
  - on: all
    run: test "$(docker ps -q -f name=app_web | wc -l)" = "$(docker ps -q -f name=app_web -f exited=0 -f status=exited | wc -l)"
  - {service: web, run: cp /data/index.html /tmp/backup}
restore:
  - on: manager1
    run: test "$(ls /var/lib/docker/swarm/raft/snap-v3-encrypted | tail -n 1)" != "$(tail -n 1 /root/snapshots)"
  - {service: web, run: cp /tmp/backup /data/index.html}
disasters: [{name: page-deleted, service: web, run: rm /data/index.html}]
