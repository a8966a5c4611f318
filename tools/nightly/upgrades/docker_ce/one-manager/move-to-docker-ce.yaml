version: 2
name: move from docker.io to docker-ce
stack: compose.yaml
lab: {managers: 1}
probes: [{http: "http://{node}:8080/"}]
upgrade:
  packages: docker.io
  window: true
  steps:
    - name: remove the distribution's packages
      run: apt-get remove --yes docker.io docker-doc docker-compose podman-docker containerd runc
    - name: add Docker's repository
      run: |
        set -e
        apt-get update
        apt-get install --yes ca-certificates curl
        curl -fsSL https://download.docker.com/linux/debian/gpg -o /etc/apt/keyrings/docker.asc
        echo "deb [signed-by=/etc/apt/keyrings/docker.asc] https://download.docker.com/linux/debian \
          $(lsb_release -cs) stable" > /etc/apt/sources.list.d/docker.list
        apt-get update
    - name: install docker-ce, which starts itself
      run: apt-get install --yes docker-ce=5:28.5.2-1~debian.13~trixie docker-ce-cli containerd.io docker-compose-plugin
    - name: wait until it serves again
      run: until curl --silent --fail --output /dev/null http://127.0.0.1:8080/; do sleep 1; done
      timeout: 5m
