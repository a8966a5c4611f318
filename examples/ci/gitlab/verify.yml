# Restores last night's real backup with the steps of your drill.yaml, and compares it with the nights before.
# Copy it into your .gitlab-ci.yml, fill in OWNER and COMMIT as docs/ci.md says, and add a nightly pipeline schedule.
#
# Protected variables:
#   CERTIFICATE_KEY     the private key from `swarmdrill keygen`, of the type File
#   BACKUP_SSH_KEY      the key of an account that can only read the backup, of the type File
#   BACKUP_KNOWN_HOSTS  the server's line from a known_hosts file, of the type File
#   RESTIC_PASSWORD     an example of what the restore steps need

include:
  # This also adds the job `swarmdrill certify`. To leave that out, give it `rules: [{when: never}]`.
  - remote: https://raw.githubusercontent.com/OWNER/swarmdrill/COMMIT/examples/ci/gitlab/certify.yml

variables:
  PACKAGE: swarmdrill @ git+https://github.com/OWNER/swarmdrill@COMMIT

swarmdrill verify:
  extends: swarmdrill certify
  tags: [swarmdrill-privileged] # it gets your production data
  rules:
    - if: $CI_PIPELINE_SOURCE =~ /^(schedule|web)$/
  timeout: 120 minutes
  variables:
    DRILL_COMMAND: verify
    CERTIFY_OPTIONS: --drill=drill.yaml --env=RESTIC_PASSWORD /var/backups/copy
    RUNNER_SCRIPT_TIMEOUT: 105m
    NO_HISTORY_STATUS: "4"
  # If the earlier nights' results have expired from the cache, a good run ends with a warning, and its log says why.
  allow_failure:
    exit_codes: 4
  # Adapt these steps. The copy must keep its file times. Outside the workspace, it cannot end up in an artifact.
  before_script:
    - apt-get update --quiet && apt-get install --yes --no-install-recommends openssh-client rsync || exit 3
    - chmod 600 "$BACKUP_SSH_KEY"
    - rsync -a --mkpath -e "ssh -i $BACKUP_SSH_KEY -o UserKnownHostsFile=$BACKUP_KNOWN_HOSTS" backup@backup.example.com:/srv/restic/ /var/backups/copy/ || exit 3
  artifacts:
    name: verification
