# Drills backup and restore of a Docker Swarm in four parallel jobs, and merges their results.
# Copy it to .github/workflows/ of a repository that has ci/swarmdrill/, as docs/ci.md says. Runs on GitHub-hosted Ubuntu runners.
name: swarmdrill in parts

on:
  workflow_dispatch:
  schedule:
    - cron: "47 1 * * *" # in UTC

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
  drill:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    strategy:
      fail-fast: false # let every shard finish and report
      matrix:
        part: [1, 2, 3, 4]
    env:
      SWARMDRILL_SHARD: ${{ matrix.part }}/4
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Drill
        timeout-minutes: 40 # shorter than the job's, so that the reports are uploaded after a timeout
        run: ci/swarmdrill/in-debian swarmdrill scenarios -n auto
      - name: Keep the reports
        if: always()
        uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        with:
          name: part-${{ matrix.part }}
          path: reports/

  merge:
    needs: drill
    if: always() # if a shard failed or is missing, this job fails too and lists the missing results
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    env:
      # This job runs no scenarios.
      SWARMDRILL_SHARD: all
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/download-artifact@9000827ccba6bdab643e8b6fd33ac0654aef8333 # v8.0.2
        with:
          pattern: part-*
          path: parts/
      - name: Put the parts together
        timeout-minutes: 15
        run: ci/swarmdrill/in-debian sh -c "swarmdrill merge parts/*"
      - name: Keep the report
        if: always()
        uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        with:
          name: reports-of-all-parts
          path: reports/ # html/index.html for people, junit/scenarios.xml for programs
