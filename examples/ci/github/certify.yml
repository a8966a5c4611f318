# Proves twice a week that your backup procedure brings your stack back: drill.yaml, as `swarmdrill init` writes it.
# Copy it to .github/workflows/ and fill in OWNER and COMMIT, as docs/ci.md says. Runs on GitHub-hosted Ubuntu runners.
name: swarmdrill certifies the backup

on:
  workflow_dispatch:
  schedule:
    - cron: "7 3 * * 0,3" # in UTC; GitHub drops a cache that nobody has used for a week

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: false # one at a time: each certificate names the one before it

env:
  SWARMDRILL_ENGINE: "26.1.5" # the Docker Engine version that you run, one that `swarmdrill doctor` lists; `lab.engine` of drill.yaml wins

jobs:
  certify:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@11bd71901bbe5b1630ceea73d27597364c9af683 # v4.2.2
        with:
          persist-credentials: false
      - uses: OWNER/swarmdrill@COMMIT
        with:
          drill: drill.yaml
          key: ${{ secrets.CERTIFICATE_KEY }} # the private file that `swarmdrill keygen` makes, once
