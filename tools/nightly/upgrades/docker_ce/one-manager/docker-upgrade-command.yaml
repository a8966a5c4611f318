version: 2
name: the upgrade command of Docker's manual, between holds
stack: compose.yaml
lab: {managers: 1}
probes: [{http: "http://{node}:8080/"}]
prepare:
  - run: apt-mark hold docker-ce docker-ce-cli containerd.io
upgrade:
  packages: docker-ce
  steps:
    - name: no file of a package is changed
      run: "! dpkg --verify | grep -v ^missing"
    - run: apt-get update && apt-cache madison docker-ce && apt-mark unhold docker-ce docker-ce-cli containerd.io
    - run: |
        VERSION_STRING=5:28.5.2-1~debian.12~bookworm
        sudo apt-get install --yes docker-ce=$VERSION_STRING docker-ce-cli=$VERSION_STRING containerd.io \
          docker-buildx-plugin docker-compose-plugin
    - run: apt-mark hold docker-ce docker-ce-cli containerd.io
    - name: the installation has restarted Docker
      run: test "$(docker version --format '{{.Server.Version}}')" = 28.5.2 && docker compose version
