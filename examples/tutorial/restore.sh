#!/bin/bash
set -euo pipefail
# Swarm restarts the task on an empty volume. Wait until it accepts connections.
until db=$(docker ps --quiet --filter name=app_db --filter health=healthy) && [ "$db" ]; do sleep 1; done
docker exec -i "$db" psql --quiet -U postgres < /srv/backup/db.sql
