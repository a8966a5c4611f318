#!/bin/sh
# Stands in for get.docker.com: add Docker's repository, and install the whole set. install.sh [--version VERSION]
set -eu
wanted=${VERSION:-}
[ "${1:-}" != --version ] || wanted=$2
[ "$(id -u)" = 0 ] && as_root= || as_root=sudo
site=https://download.docker.com/linux/debian key=/etc/apt/keyrings/docker.asc
suite=$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)

apt_get() { $as_root env DEBIAN_FRONTEND=noninteractive apt-get --yes -qq "$@" > /dev/null; }
apt_get update
apt_get install ca-certificates curl
$as_root curl --fail --silent --show-error --create-dirs --output "$key" "$site/gpg"
echo "deb [signed-by=$key] $site $suite stable" | $as_root tee /etc/apt/sources.list.d/docker.list > /dev/null
apt_get update
pin=${wanted:+=5:${wanted#v}*}
apt_get install ${pin:+--allow-downgrades} "docker-ce$pin" "docker-ce-cli$pin" "docker-ce-rootless-extras$pin" \
    containerd.io docker-buildx-plugin docker-compose-plugin docker-model-plugin
$as_root systemctl enable --now docker.service
