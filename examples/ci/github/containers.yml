# Drills backup and restore of a Docker Swarm on containers: the two core scenarios for each pull request, and the
# whole catalogue every night.
# Copy it to .github/workflows/ of a repository that has ci/swarmdrill/, as docs/ci.md says. Runs on GitHub-hosted Ubuntu runners.
name: swarmdrill on containers

on:
  pull_request:
  workflow_dispatch:
  schedule:
    - cron: "17 2 * * *" # in UTC

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

env:
  # The swarmdrill version to install: a commit, or the path of a wheel in this repository.
  PACKAGE: swarmdrill @ git+https://github.com/OWNER/swarmdrill@COMMIT
  SWARMDRILL_ENGINE: "26.1.5" # the Docker Engine version that you run, one that `swarmdrill engines` lists

jobs:
  core:
    if: github.event_name == 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 25
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Restore all managers, and only one
        timeout-minutes: 20 # shorter than the job's, so that the reports are uploaded after a timeout
        run: ci/swarmdrill/in-debian swarmdrill scenarios --quick
      - name: Keep the reports
        if: always()
        uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        with:
          name: reports-core
          path: reports/ # html/index.html for people, junit/scenarios.xml for programs

  catalogue:
    if: github.event_name != 'pull_request'
    runs-on: ubuntu-24.04
    timeout-minutes: 130
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Drill
        timeout-minutes: 120 # three times what the catalogue takes on two cores
        run: ci/swarmdrill/in-debian swarmdrill scenarios -n auto
      - name: Keep the reports
        if: always()
        uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        with:
          name: reports-containers
          path: reports/ # html/index.html for people, junit/scenarios.xml for programs
