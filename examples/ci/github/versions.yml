# Runs the built-in scenarios on virtual machines for each Docker version, by hand and every Sunday.
# Copy it to .github/workflows/ of a repository that has ci/swarmdrill/, as docs/ci.md says. Needs a runner with KVM, as
# GitHub-hosted Ubuntu runners for x86-64 are.
name: swarmdrill on each Docker version

on:
  workflow_dispatch:
  schedule:
    - cron: "17 3 * * 0" # in UTC

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: true

jobs:
  drill:
    name: Docker ${{ matrix.engine }}
    runs-on: ubuntu-24.04
    timeout-minutes: 360 # on one lab at a time, the catalogue takes hours
    strategy:
      fail-fast: false # the versions are independent
      matrix:
        engine: ["20.10.24", "26.1.5", "28.5.2"] # as `swarmdrill engines` lists them
    env:
      # The swarmdrill version to install: a commit, or the path of a wheel in this repository.
      PACKAGE: swarmdrill @ git+https://github.com/OWNER/swarmdrill@COMMIT
      SWARMDRILL_PROVIDER: libvirt
      SWARMDRILL_STATE_DIR: .swarmdrill # in the workspace, for the cache
      SWARMDRILL_ENGINE: ${{ matrix.engine }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Let every user use KVM
        run: |
          rule='KERNEL=="kvm", GROUP="kvm", MODE="0666", OPTIONS+="static_node=kvm"'
          echo "$rule" | sudo tee /etc/udev/rules.d/99-kvm.rules
          sudo udevadm control --reload-rules
          sudo udevadm trigger --name-match=kvm
          sudo udevadm settle
          test -w /dev/kvm
      - name: Reuse the machines' box
        uses: actions/cache@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
        with:
          path: .swarmdrill/boxes
          # Box names include a content hash, so an outdated box is never used.
          key: swarmdrill-box-${{ env.SWARMDRILL_ENGINE }}-${{ env.PACKAGE }}
      - name: Drill
        timeout-minutes: 345 # shorter than the job's, so that the reports are uploaded after a timeout
        run: ci/swarmdrill/in-debian swarmdrill scenarios
      - name: Keep the reports
        if: always()
        uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        with:
          name: reports-${{ matrix.engine }}
          path: reports/ # html/index.html for people, junit/scenarios.xml for programs
