version: 2
name: a backup with an upload
stack: compose.yaml
lab: {managers: 1}
carry: [compose.yaml]
backup:
  - run: scp compose.yaml vault.lab.test:/srv/backup/
restore:
  - run: scp vault.lab.test:/srv/backup/compose.yaml saved.yaml
  - run: docker stack deploy -c saved.yaml app
judge: {ids: any}
disasters: [stack-removed]
