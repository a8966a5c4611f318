#!/bin/bash
pin="5:$1-1~debian.11~bullseye"

sudo systemctl stop docker
sudo apt remove -y docker-ce{,-cli}
sudo apt install -y docker-ce{,-cli}="$pin"
sudo apt-mark hold docker-ce{,-cli}
sudo systemctl start docker
docker version
