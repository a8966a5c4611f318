# shellcheck shell=bash disable=SC2034
server=backup@vault.example.com
volumes=/var/lib/docker/volumes
archives=$volumes/site_archives/_data
export RESTIC_REPOSITORY=sftp:$server:/srv/vault/restic RESTIC_PASSWORD=only-an-example
export BORG_PASSPHRASE=only-an-example PASSPHRASE=only-an-example
export RCLONE_SFTP_HOST=vault.example.com RCLONE_SFTP_USER=backup RCLONE_SFTP_KEY_FILE=/root/.ssh/swarmdrill-sftp
