#!/bin/bash
# Write down what the API tells of networks, configs and services. It tells no secret's content.
set -euo pipefail
umask 077
mkdir -p /srv/backup
docker network ls --quiet --filter=driver=overlay | xargs docker network inspect > /srv/backup/networks.json
docker config ls --quiet | xargs docker config inspect > /srv/backup/configs.json
docker secret ls --quiet | xargs docker secret inspect > /srv/backup/secrets.json
docker service ls --quiet | xargs docker service inspect > /srv/backup/services.json
