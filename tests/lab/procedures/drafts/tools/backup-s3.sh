#!/bin/bash
# Each client saves one volume, with its default settings and the keys in backup.env.
set -euo pipefail
set -a; . ./backup.env; set +a
cd /var/lib/docker/volumes

tar -cf /tmp/aws.tar -C site_aws/_data .
aws s3 cp --no-progress /tmp/aws.tar s3://site-backups/aws.tar

restic cat config > /dev/null 2>&1 || restic init
restic backup "$PWD/site_restic-s3/_data"

tar -cf /tmp/rclone.tar -C site_rclone-s3/_data .
rclone copyto /tmp/rclone.tar aws:site-backups/rclone.tar

tar -cf /tmp/s3cmd.tar -C site_s3cmd/_data .
s3cmd put /tmp/s3cmd.tar s3://site-backups/s3cmd.tar

duplicity full site_duplicity-s3/_data s3:///site-backups/duplicity
rm /tmp/{aws,rclone,s3cmd}.tar
