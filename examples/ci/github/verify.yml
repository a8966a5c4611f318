# Restores last night's real backup with the steps of your drill.yaml, and compares it with the nights before.
# Copy it to .github/workflows/ and fill in OWNER and COMMIT, as docs/ci.md says. Keep the repository private.
name: swarmdrill restores last night's backup

on:
  workflow_dispatch:
  schedule:
    - cron: "37 5 * * *" # in UTC, after your backup has ended

permissions:
  contents: read

concurrency: ${{ github.workflow }} # one at a time, because each result refers to the previous one

jobs:
  verify:
    runs-on: ubuntu-24.04 # it gets your production data, so you may prefer a runner of your own
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      # Adapt this step. The copy must keep its file times, and be inside the workspace but outside reports/.
      - name: Fetch the backup
        env:
          SSH_KEY: ${{ secrets.BACKUP_SSH_KEY }} # of an account that can only read the backup
          KNOWN_HOSTS: ${{ vars.BACKUP_KNOWN_HOSTS }} # the server's line from a known_hosts file
        run: |
          private=$(mktemp --directory)
          trap 'rm -rf "$private"' EXIT
          install --mode=600 /dev/stdin "$private/key" <<< "$SSH_KEY"
          echo "$KNOWN_HOSTS" > "$private/hosts"
          rsync -a --delete -e "ssh -i $private/key -o UserKnownHostsFile=$private/hosts" backup@backup.example.com:/srv/restic/ backup-copy/
      # If the earlier nights' results have expired from the cache, the run gets a warning, and its summary says so.
      - uses: OWNER/swarmdrill@COMMIT
        env:
          RESTIC_PASSWORD: ${{ secrets.RESTIC_PASSWORD }}
        with:
          command: verify
          options: --drill=drill.yaml --env=RESTIC_PASSWORD backup-copy
          name: verification
          minutes: "90"
          key: ${{ secrets.CERTIFICATE_KEY }} # the private key; create it once with `swarmdrill keygen`
      - name: Remove the backup from the runner
        if: always()
        run: rm -rf backup-copy
