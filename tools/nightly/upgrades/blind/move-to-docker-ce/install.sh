#!/bin/bash
# Written for Ubuntu. The operator answers apt's questions.
key=/etc/apt/keyrings/docker.asc
# shellcheck source=/dev/null
source /etc/os-release

sudo apt update && sudo apt upgrade -y
for old in docker.io docker-doc docker-compose podman-docker containerd runc; do
    sudo apt-get remove "$old"
done

sudo apt-get update
sudo apt-get install ca-certificates curl
sudo install --directory --mode=0755 "${key%/*}"
sudo curl -fsSL --output "$key" https://download.docker.com/linux/debian/gpg
sudo chmod a+r "$key"
printf 'deb [arch=%s signed-by=%s] https://download.docker.com/linux/ubuntu %s stable\n' \
    "$(dpkg --print-architecture)" "$key" "${UBUNTU_CODENAME:-$VERSION_CODENAME}" |
    sudo tee /etc/apt/sources.list.d/docker.list
sudo apt-get update
sudo apt-get install docker-ce docker-ce-cli containerd.io docker-{buildx,compose}-plugin
