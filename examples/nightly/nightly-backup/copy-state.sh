#!/bin/sh
# systemd runs this before each start of Docker. It copies the swarm state if backup.sh has asked for that.
cd "${NIGHTLY_BACKUP_WORK:-/var/lib/nightly-backup}/state" 2> /dev/null && [ -L request ] || exit 0
timeout --signal=KILL 60 cp -a --sparse=always request/. partial && mv -T partial swarm
# If the copy has filled the disk, Docker needs that space back.
rm -rf request partial
