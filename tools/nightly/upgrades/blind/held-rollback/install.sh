#!/bin/bash
# A checklist for Debian 11. The operator goes on after an error.
pin="5:$1-1~debian.11~bullseye"
key=/etc/apt/keyrings/docker.gpg
origin=https://download.docker.com/linux/debian

sudo systemctl stop docker
sudo apt remove -y docker docker-engine docker.io containerd runc
sudo apt autoremove -y

sudo apt update
sudo apt install -y apt-transport-https ca-certificates curl gnupg lsb-release software-properties-common

sudo install --directory --mode=0755 "${key%/*}"
curl -fsSL "$origin/gpg" | sudo gpg --dearmor --output "$key"
sudo chmod a+r "$key"
echo "deb [arch=$(dpkg --print-architecture) signed-by=$key] $origin bullseye stable" |
    sudo tee /etc/apt/sources.list.d/docker.list
sudo apt update
apt-cache madison docker-ce | grep -F "$1"

sudo apt install -y docker-ce{,-cli}="$pin" containerd.io docker-{buildx,compose}-plugin
sudo apt-mark hold docker-ce{,-cli}
sudo systemctl start docker
sudo systemctl enable docker
sudo systemctl status docker
docker version
