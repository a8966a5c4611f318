FROM cases-packages:backup-tools AS borgmatic
VOLUME /root/.cache/borg /root/.local/state/borgmatic
CMD ["sleep", "infinity"]

FROM cases-packages:backup-tools AS resticker
COPY restic-backup /usr/local/bin/backup
ENV RESTIC_REPOSITORY=/mnt/restic
CMD ["sh", "-c", "restic cat config || restic init && exec sleep infinity"]

FROM cases-packages:backup-tools AS postgres-backup-local
COPY dump-databases /backup.sh
ENV BACKUP_DIR=/backups POSTGRES_PORT=5432
CMD ["sleep", "infinity"]

FROM cases-packages:backup-tools AS docker-volume-backup
COPY upload-archive /usr/local/bin/backup
CMD ["sleep", "infinity"]
