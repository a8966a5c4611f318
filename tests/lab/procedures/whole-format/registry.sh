#!/bin/bash
# A registry on the client that asks for a password, with an image that no machine has under that name.
set -euo pipefail
systemctl stop docker-registry
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=client -addext subjectAltName=DNS:client -keyout tls.key -out tls.crt
htpasswd -cbB passwords ci "$(printf 'sesame-%s' 4711)"
cat > registry.yaml <<END
version: 0.1
storage: {filesystem: {rootdirectory: /srv/registry}}
http: {addr: ":5000", tls: {certificate: $PWD/tls.crt, key: $PWD/tls.key}}
auth: {htpasswd: {realm: lab, path: $PWD/passwords}}
END
docker-registry serve registry.yaml &> registry.log &
for machine in manager1 worker1; do
    ssh "$machine" "install -D /dev/stdin /etc/docker/certs.d/client:5000/ca.crt" < tls.crt
done
status=$(curl --silent --retry 30 --retry-connrefused --retry-delay 1 --cacert tls.crt --output /dev/null \
    --write-out '%{http_code}' https://client:5000/v2/)
test "$status" = 401
# This login is not the one that the deployment finds.
export DOCKER_HOST=ssh://manager1 DOCKER_CONFIG=$PWD/pusher
printf 'sesame-%s' 4711 | docker login --username=ci --password-stdin client:5000
docker tag nginx client:5000/shop
docker push client:5000/shop
docker image rm client:5000/shop
