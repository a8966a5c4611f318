# Right result: exit 0. A cold backup by a systemd unit: a full tar first, then increments. The restore replays them in order.
version: 2
name: incremental tar from a systemd unit
stack: compose.yaml
lab: {managers: 1, network: isolated}
carry: [nightly, nightly.service, nightly.timer]
provision:
  - run: install nightly /usr/local/sbin/ && cp nightly.service nightly.timer /etc/systemd/system/ && systemctl daemon-reload && systemctl enable --now nightly.timer
data:
  volumes: [site]
  seed: [{service: web, run: echo hello > /usr/share/nginx/html/index.html}]
  change: [{service: web, run: echo $BACKUP > /usr/share/nginx/html/day$BACKUP.html}]
backup:
  - run: systemctl start nightly.service && ls -l /srv/backup
keep: [/srv/backup]
copied_off: true
restore:
  - run: |
      set -e
      systemctl stop docker.socket docker
      rm -rf /var/lib/docker/swarm /var/lib/docker/volumes
      for each in /srv/backup/*.tar.gz; do tar -xzf $each -g /dev/null --numeric-owner -C /var/lib/docker; done
      systemctl start docker
disasters: [everything-lost]
probes: [{http: "http://{node}:8080/", contains: hello}]
