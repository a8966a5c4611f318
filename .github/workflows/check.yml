# The project's own check: one job for each stage of .ci/run, in a fresh Debian. What a user's repository needs is in
# examples/ci instead.
name: check
on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: check-${{ github.ref }}
  cancel-in-progress: true

jobs:
  check:
    name: ${{ matrix.stage }}
    runs-on: ubuntu-24.04
    timeout-minutes: 70
    strategy:
      fail-fast: false # each stage shows all of its failures
      matrix:
        stage: [test, host, lab, verdicts, fresh]
    steps:
      # By digest, not by tag: a tag can be moved.
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0 # the version is made from tags
      # Some database servers come from conda-forge. The container sees only the checkout.
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          micromamba-binary-path: ${{ github.workspace }}/.swarmdrill/bin/micromamba
          init-shell: none
      # Ubuntu 24.04 has no Vagrant in its archive, so the check runs as root in a privileged Debian container.
      - run: >-
          examples/ci/in-debian sh -c 'cp .swarmdrill/bin/micromamba /usr/local/bin &&
          apt-get install --quiet --yes --no-install-recommends make && .ci/run "$1"' sh "$STAGE"
        env:
          STAGE: ${{ matrix.stage }}
          PACKAGE: .
          CI: "true"
      - if: always()
        uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        with:
          name: reports-${{ matrix.stage }}
          path: reports/
          retention-days: 14
