#!/bin/bash
# Each tool saves one volume: to an SSH server, a directory, or the volume `archives`.
set -euo pipefail
. ./settings.sh
borgmatic --config borgmatic.yaml repo-create --encryption repokey
borgmatic --config borgmatic.yaml create
cd "$volumes"

restic cat config > /dev/null 2>&1 || restic init
restic backup "$volumes/site_restic/_data"
tar -c -C site_rclone/_data . | rclone rcat :sftp:/srv/vault/rclone.tar
borg info "$server:/srv/vault/borg" > /dev/null 2>&1 || borg init --encryption repokey "$server:/srv/vault/borg"
borg create "$server:/srv/vault/borg::{now:%s.%f}" site_borg/_data
duplicity full site_duplicity/_data "sftp://$server//srv/vault/duplicity"
rsync -a --delete site_rsync/_data/ "$server:/srv/vault/rsync/"

[ -e /srv/backups/age.key ] || age-keygen -o /srv/backups/age.key
tar -c -C site_age/_data . | age --encrypt -i /srv/backups/age.key > /srv/backups/age.tar.age
tar -c -C site_bzip2/_data . | bzip2 > "$archives/data.tar.bz2"
tar -c -C site_pigz/_data . | pigz > "$archives/data.tar.gz"
tar -c -C site_xz/_data . | xz > "$archives/data.tar.xz"
tar -c -C site_zip/_data . | zip -q - - > "$archives/data.zip"
sqlite3 /srv/backups/runs.db "create table if not exists runs(at); insert into runs values (datetime())"
