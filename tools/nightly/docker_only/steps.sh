#!/bin/bash
# What the user does on the machine, and what must follow: steps.sh STEP, in the clone. Steps build on earlier ones.
set -euxo pipefail
clone=$PWD project="$HOME/my app" log=$HOME/$1.log
export PATH=$HOME/bin:$PATH SWARMDRILL_BASE_IMAGE=local/debian:13 TAG=7

exits_with() {
    local status=0
    "${@:2}" 2>&1 | tee "$log" || status=$?
    test "$status" = "$1"
}

no_lab_is_left() {
    local containers
    containers=$(swarmdrill --exec docker ps --all --quiet)
    test -z "$containers"
}

setup() {
    test -z "$(command -v python3 vagrant sudo)"
    exits_with 0 make setup
    grep 'privileged container' "$log"
    grep 'nothing to set up.*report generator' "$log"
    mkdir -p ~/bin
    ln -sf "$clone/container/swarmdrill" ~/bin
    cp -rT tools/nightly/docker_only/drill "$project"
    docker tag "$SWARMDRILL_BASE_IMAGE" "only-on-host/app:$TAG"
}

quickstart() {
    exits_with 0 make quickstart
    test -s reports/html/index.html
}

good_procedure() {
    cd "$project"
    exits_with 0 swarmdrill certify
    grep '"verdict": "restores"' reports/certificate.json
    swarmdrill verify-certificate reports/certificate.dsse.json --key="$(echo "$clone"/.swarmdrill/keys/*.pub)"
}

# The drill and the reports are outside the current directory.
broken_procedure() {
    sed '/rm -r/d; s|\(--extract.*\)/var/lib/docker|\1/srv|' "$project/drill.yaml" > "$project/broken.yaml"
    mkdir -p ~/elsewhere
    cd ~/elsewhere
    SWARMDRILL_REPORTS_DIR="/tmp/other reports" exits_with 1 swarmdrill certify '../my app/broken.yaml'
    grep -E '"verdict": "(does-not-restore|restores-with-losses)"' '/tmp/other reports/certificate.json'
}

# The backup is outside the current directory.
verify() {
    mkdir -p ~/backups
    cd "$project"
    swarmdrill up --managers=1 --workers=0
    swarmdrill ssh manager1 -- sudo sh -e > ~/backups/manager1.tar.gz << 'END'
docker service create --detach --no-resolve-image --label com.docker.stack.namespace=shop --name shop_web nginx >&2
systemctl stop docker.socket docker
tar --create --gzip --sparse --directory=/var/lib/docker swarm
END
    swarmdrill down
    exits_with 0 swarmdrill verify ~/backups/manager1.tar.gz --expect=stack=shop
    no_lab_is_left
}

upgrade() {
    cp -rT examples/guides/upgrade ~/upgrade
    cd ~/upgrade
    echo '    ulimits: {nofile: 8192}' >> compose.yaml
    exits_with 0 swarmdrill upgrade --from=26.1.5 --to=28.5.2 --managers=1 --stack=compose.yaml
    grep '"verdict": "go"' reports/upgrade.json
}

# The launcher that looks for the node runs at the same time as the drill's.
ctrl_c() {
    cd "$project"
    local wait_for_node='until docker ps | grep -q manager; do sleep 1; done'
    { swarmdrill --exec timeout 900 sh -c "$wait_for_node"; printf '\003'; } |
        exits_with 130 script --quiet --return --command 'exec swarmdrill certify --reports-dir=interrupted' /dev/null
    no_lab_is_left
}

kept_lab() {
    cd "$project"
    swarmdrill up --managers=1 --workers=0
    make -C "$clone" clean # it must spare the lab of another project
    # shellcheck disable=SC2016 # for the node's shell
    echo 'docker node ls; exit $((40 + 2))' | exits_with 42 swarmdrill ssh manager1 -- sudo sh
    grep Leader "$log"
    swarmdrill down
    no_lab_is_left
}

ownership() {
    echo piped | swarmdrill --exec sh -c 'cat /dev/stdin > /dev/stdout' | grep piped
    test -z "$(find ~ /tmp/other* ! -user "$USER")"
    test -z "$(git status --porcelain)"
}

clean() {
    cksum .swarmdrill/keys/* > ~/keys
    swarmdrill --version # so that the engine is running
    make clean
    make clean
    cksum .swarmdrill/keys/* | cmp - ~/keys
    test "$(ls -A .swarmdrill)" = keys
    test -s reports/html/index.html
    test -z "$(docker ps --all --quiet; docker volume ls --quiet)"
    test "$(docker images --quiet | sort -u)" = "$(docker images --quiet "$SWARMDRILL_BASE_IMAGE")"
}

"$1"
