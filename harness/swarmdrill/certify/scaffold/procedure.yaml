# Images come from these `docker save` archives, from `certify --registry`, or from this host's Docker.
# `certify --stand-in` needs none.
#images: [images.tar]
#logins: [{registry: registry.example.com, username: ci, password_env: REGISTRY_PASSWORD}]

# Files to copy to /opt/procedure on every machine, and steps that also set up replacement machines.
#carry: [backup.sh, restore.sh]
#provision: [{run: install backup.sh /usr/local/sbin/, on: all}]

# Replace this cold backup with your own. A step runs as root, by default on all managers at once.
# Swarm can reschedule any task while Docker is stopped: pin services that keep data on a node with a constraint.
backup:
  # Swarm may not restart a service whose restart policy is on-failure, none or limited. List those that run now,
  # with their nodes if they have mounts. Finished one-shot tasks are left out, so that they do not run again.
  #+ # Services with volumes are listed too if Swarm could start them on another node.
  - run: |
      set -eo pipefail
      for service in $(docker service ls -q); do
        spec() { docker service inspect -f "{{with .Spec.TaskTemplate}}$1{{end}}" "$service"; }
        policy=$(spec '{{.RestartPolicy.Condition}} {{json .RestartPolicy.MaxAttempts}}')
        #+ if [[ $(spec '{{range .ContainerSpec.Mounts}}{{.Type}}{{end}}') = *volume* && $(docker node ls -q | wc -l) != 1 &&
        #+   $(docker service inspect -f '{{json .Spec.Mode}}' "$service") != *Global* &&
        #+   ! $(spec '{{json .Placement}}') =~ node\.(hostname|id)\ *== ]]; then policy=movable; fi
        case $policy in "any 0" | "any null") continue ;; esac
        nodes=$(docker service ps -f desired-state=running --format '{{.Node}}' "$service" | sort -u | paste -sd,)
        mounts=$(spec '{{range .ContainerSpec.Mounts}}{{.Type}}{{end}}')
        if [ -n "$nodes" ]; then echo "$service ${mounts:+$nodes}"; fi
      done > /srv/restart-services
    on: manager1
  #+ # List the named volumes of the stacks. Stopping Docker then stops everything that writes to them.
  #+ - run: |
  #+     set -eo pipefail
  #+     docker ps -a --no-trunc -f label=com.docker.stack.namespace --format '{{.Mounts}}' | tr , '\n' |
  #+       sed -E '/^(\/.*|[0-9a-f]{64}|)$/d' | sort -u > /run/stack-volumes
  #+   on: all
  - run: systemctl stop docker.socket docker
    #+ on: all
  # The previous backup stays until the new one is complete, and Docker starts even if the copy fails.
  - run: |
      rm -rf /srv/swarm-state.new && cp -a /var/lib/docker/swarm /srv/swarm-state.new &&
        rm -rf /srv/swarm-state && mv -T /srv/swarm-state.new /srv/swarm-state || { systemctl start docker; exit 1; }
    #+ on: all
  #+ - run: |
  #+     umask 077
  #+     tar -cSf /srv/volumes.new --numeric-owner --xattrs --acls --one-file-system -C /var/lib/docker/volumes -T /run/stack-volumes &&
  #+       mv /srv/volumes.new /srv/volumes.tar || { systemctl start docker; exit 1; }
  #+   on: all
  #+   timeout: 1h
  - run: systemctl start docker
    #+ on: all
  # A forced update can move a task away from its local volume, so the other nodes are paused while it runs.
  # Pausing a node stops none of its tasks.
  - &restart-services
    run: |
      set -eo pipefail
      [ -s /srv/restart-services ] || exit 0
      retry() { for _ in $(seq 45); do "$@" && return; sleep 2; done; echo "failed: $*" >&2; return 1; }
      is_ready() { docker node ls --format '{{.Hostname}} {{.Status}} {{.Availability}}' | grep -Fx "$1 Ready Active"; }
      set_others() { for node in $others; do retry docker node update --availability "$1" "$node"; done; }
      services_on() { awk -v nodes="$1" '$2 == nodes {print $1}' /srv/restart-services; }
      trap 'set_others active' EXIT
      for nodes in $(cut -d' ' -f2 /srv/restart-services | sort -u); do
        for node in ${nodes//,/ }; do retry is_ready "$node"; done
        others=$(docker node ls --format '{{.ID}} ,{{.Hostname}}, {{.Availability}}' |
          awk -v nodes=",$nodes," '$3 == "Active" && !index(nodes, $2) {print $1}')
        set_others pause
        services_on "$nodes" | xargs -n1 -P0 timeout 300 docker service update --force --quiet
        set_others active
        others=
      done
      for service in $(services_on ""); do retry docker service update --force --detach "$service"; done
    on: manager1
    timeout: 1h

# These paths are saved after each backup, and put back before the restore.
keep: [/srv/swarm-state, /srv/restart-services] #-
#+ keep: [/srv/swarm-state, /srv/volumes.tar, /srv/restart-services]

restore:
  # Copy first, so that a missing or empty backup leaves the current state alone. That state is kept as swarm.old.
  - run: |
      ls /srv/swarm-state/certificates/swarm-node.key /srv/swarm-state/raft/wal*/*.wal && #-
      #+ ls /srv/swarm-state/certificates/swarm-node.key && { [ "$ROLE" = worker ] || ls /srv/swarm-state/raft/wal*/*.wal; } &&
        rm -rf /var/lib/docker/swarm.new && cp -a /srv/swarm-state /var/lib/docker/swarm.new
    #+ on: all
  #+ - run: |
  #+     cd /var/lib/docker && rm -rf volumes.new && mkdir volumes.new &&
  #+       tar -xf /srv/volumes.tar --numeric-owner --xattrs --xattrs-include='*' --acls -C volumes.new
  #+   on: all
  #+   timeout: 1h
  - run: systemctl stop docker.socket docker
    #+ on: all
  #+ # The replaced volumes are kept in volumes.old.
  #+ - run: |
  #+     set -e
  #+     cd /var/lib/docker
  #+     rm -rf --one-file-system volumes.old
  #+     mkdir volumes.old
  #+     for name in $(ls volumes.new); do
  #+       if [ -e "volumes/$name" ]; then mv "volumes/$name" volumes.old/; fi
  #+       mv "volumes.new/$name" volumes/
  #+     done
  #+   on: all
  - run: |
      cd /var/lib/docker && ls swarm.new/certificates/swarm-node.key &&
        rm -rf swarm.old && mkdir -p swarm && mv -T swarm swarm.old && mv -T swarm.new swarm
    #+ on: all
  - run: systemctl start docker
    #+ on: all
  - *restart-services

# Each runs in its own lab. Others: secrets-removed, one-manager-lost, quorum-lost, new-machines, bad-update, swarm-left.
disasters: [stack-removed, all-managers-lost] #-
#+ # volumes-lost destroys only the volumes, and all-managers-lost spares the workers.
#+ disasters: [stack-removed, everything-lost]

# Limits on the recovery time, and on outages during a backup.
#targets: {rto: 120s, management_outage: 60s, service_outage: 60s}
