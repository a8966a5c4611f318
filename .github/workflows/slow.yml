# The slow tests on containers. To keep their results, commit the files under docs/ from the artifact.
name: slow tests
on:
  schedule:
    - cron: "23 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

concurrency: slow-tests

jobs:
  slow:
    runs-on: ubuntu-24.04
    timeout-minutes: 240 # three hours of tests, after setup and the images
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
      # Ubuntu 24.04 has no Vagrant in its archive, so the tests run as root in a privileged Debian container.
      - run: >-
          examples/ci/in-debian sh -c 'cp .swarmdrill/bin/micromamba /usr/local/bin &&
          apt-get install --quiet --yes --no-install-recommends make jq restic chromium chromium-driver &&
          make setup && .venv/bin/python tests/build_images.py && CI_REQUIRE_SERVERS=1 make nightly ARGS=--again'
        env:
          PACKAGE: .
          CI: "true"
      - if: always()
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: slow-tests
          path: |
            reports/
            docs/measured/
            docs/evidence/
          retention-days: 14
