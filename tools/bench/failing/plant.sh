#!/bin/bash
# Plant a failure just before an engine starts: plant.sh FAILURE [VERSION]
# With VERSION, other engines start normally. Exit status 1 means that the engine must not start.
set -eu
rm -f /srv/flags/crash
dockerd --version | grep -qF "${2-}" || exit 0
case $1 in
    none) ;;
    crashing) touch /srv/flags/crash ;;
    empty) find /var/lib/docker/volumes/app_pages/_data -mindepth 1 -delete ;;
    stopped) exit 1 ;;
    paused) systemd-run --no-block bash "$0" pause-when-running ;;
    pause-when-running)
        export DOCKER_HOST=unix:///run/swarmdrill.sock # docker.sock would start a stopped engine
        until docker ps --quiet --filter name=app_web | grep -q .; do sleep 0.5; done
        sleep 1
        docker pause "$(docker ps --quiet --filter name=app_web)"
        ;;
esac
