# service-data.sh is a link to the script of docs/recipes.md.
version: 2
name: the manual's recipes
stack: compose.yaml
lab: {managers: 1, network: isolated}
carry: [recipes.sh, service-data.sh]
data:
  databases: [pg, maria, redis, mongo, {service: notes, sqlite: /data/app.db}]
  volumes: [files]
  accept_unproven: [pg, maria, redis, mongo, notes, files]  # data-damaged destroys only a part of each
  seed: [{run: bash recipes.sh seed}]
  change: [{service: notes, run: "echo $BACKUP > /files/day-$BACKUP"}]
backup: [{run: bash recipes.sh back_up}]
keep: [/srv/backup]
restore: [{run: bash recipes.sh restore, timeout: 10m}]
disasters: [data-damaged]
strict: true
