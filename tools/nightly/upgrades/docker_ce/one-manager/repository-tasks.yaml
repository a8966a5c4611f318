version: 2
name: the usual ways to add Docker's repository
stack: compose.yaml
lab: {managers: 1}
probes: [{http: "http://{node}:8080/"}]
client: {packages: [ansible-core]}
carry: [repository.yml]
upgrade:
  packages: docker-ce
  steps:
    - {run: ansible-playbook repository.yml, on: client}
    - name: the older guide, for Ubuntu
      run: |
        set -euo pipefail
        apt-get remove --yes docker docker-engine docker.io containerd runc
        curl -fsSL https://download.docker.com/linux/ubuntu/gpg | gpg --dearmor -o /usr/share/keyrings/docker.gpg
        echo "deb [signed-by=/usr/share/keyrings/docker.gpg] https://download.docker.com/linux/ubuntu noble stable" \
          > /etc/apt/sources.list.d/docker.list
        apt-get update --error-on=any
        apt-cache madison docker-ce | grep 28.5.2.*ubuntu.noble
    - name: the oldest guide
      run: |
        set -euo pipefail
        rm /etc/apt/sources.list.d/*
        apt-get install --yes apt-transport-https software-properties-common gnupg-agent
        wget -qO- https://download.docker.com/linux/debian/gpg | apt-key add -
        apt-key fingerprint 0EBFCD88 | grep 'Docker Release'
        add-apt-repository --yes "deb https://download.docker.com/linux/debian $(lsb_release -cs) stable"
        apt-get update --error-on=any
        apt-cache madison docker-ce | grep 28.5.2
        rm /etc/apt/sources.list.d/*
    - name: Docker's script, without a restart
      run: |
        set -euo pipefail
        install /dev/stdin /usr/sbin/policy-rc.d <<< $'#!/bin/sh\nexit 101'
        curl -fsSL https://get.docker.com | sh
        rm /usr/sbin/policy-rc.d
        test "$(docker version --format '{{.Server.Version}}')" = 26.1.5
    - run: systemctl restart containerd docker
