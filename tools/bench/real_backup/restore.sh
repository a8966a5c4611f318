#!/bin/bash
set -euo pipefail
dumps=(/srv/backup/db-*.sql.gz)
archives=(/srv/backup/uploads-*.tar.gz)
docker service scale app_web=0
gunzip -c "${dumps[-1]}" | docker exec -i "$(docker ps -qf name=app_db)" psql -q -v ON_ERROR_STOP=1 -U postgres
tar -xzf "${archives[-1]}" -C /var/lib/docker/volumes/app_uploads/_data
docker service scale app_web=1
