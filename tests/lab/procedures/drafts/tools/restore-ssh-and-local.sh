#!/bin/bash
set -euo pipefail
. ./settings.sh
sqlite3 /srv/backups/runs.db "select max(at) from runs"
borgmatic --config borgmatic.yaml extract --archive latest --destination /
cd "$volumes"

restic restore latest --target /
rclone cat :sftp:/srv/vault/rclone.tar | tar -x -C site_rclone/_data
borg extract "$server:/srv/vault/borg::$(borg list --short --last 1 "$server:/srv/vault/borg")"
duplicity restore --force "sftp://$server//srv/vault/duplicity" site_duplicity/_data
rsync -rlpt "$server:/srv/vault/rsync/" site_rsync/_data/

age --decrypt -i /srv/backups/age.key /srv/backups/age.tar.age | tar -x -C site_age/_data
bzip2 -dc "$archives/data.tar.bz2" | tar -x -C site_bzip2/_data
pigz -dc "$archives/data.tar.gz" | tar -x -C site_pigz/_data
xz -dc "$archives/data.tar.xz" | tar -x -C site_xz/_data
unzip -p "$archives/data.zip" | tar -x -C site_zip/_data
