#!/bin/bash
set -euo pipefail
set -a; . ./backup.env; set +a
cd /var/lib/docker/volumes
aws s3 cp s3://site-backups/aws.tar - | tar -x -C site_aws/_data
restic restore latest --target /
rclone cat aws:site-backups/rclone.tar | tar -x -C site_rclone-s3/_data
s3cmd get s3://site-backups/s3cmd.tar - | tar -x -C site_s3cmd/_data
duplicity restore --force s3:///site-backups/duplicity site_duplicity-s3/_data
