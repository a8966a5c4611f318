# The restore does not reinstall the key. So the next backup generates another one, exits 0, and replaces the good
# backup with one that the operator's key cannot open.
version: 2
name: encrypted with a key that the operator has saved
stack: compose.yaml
lab: {managers: 1, network: isolated}
carry: [backup.sh, restore.sh]
variables: {SAVED_KEY: only-an-example}
prepare: [{run: echo $SAVED_KEY > /etc/nightly.key}]
data:
  volumes: [files]
  seed: [{service: web, run: echo hello > /data/index.html}]
probes: [{http: "http://{node}:8000/", contains: hello}]
backup: [{run: ./backup.sh}]
keep: [/srv/backup]
copied_off: true
restore:
  - run: ./restore.sh env:SAVED_KEY
rounds: 2
disasters: [everything-lost]
