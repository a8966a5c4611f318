#!/bin/bash
set -euo pipefail
engine='5:28.5.2-1~ubuntu.24.04~noble'
companions=(containerd.io docker-compose-plugin docker-buildx-plugin)

apt-get update
pins=("docker-ce=$engine" "docker-ce-cli=$engine")
for package in "${companions[@]}"; do
    pins+=("$package=$(apt-cache madison "$package" | awk 'NR == 1 {print $3}')")
done

apt-mark unhold docker-ce docker-ce-cli "${companions[@]}"
apt-get install --yes "${pins[@]}"
apt-mark hold docker-ce docker-ce-cli "${companions[@]}"
docker version --format '{{.Server.Version}}'
