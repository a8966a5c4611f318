# The slow tests. To keep their results, commit the files under docs/ from the artifact.
name: slow tests
on:
  schedule:
    - cron: "23 1 * * *"
    - cron: "23 9 * * 0"
    - cron: "23 9 * * 3"
    - cron: "23 9 * * 6"
  workflow_dispatch:
    inputs:
      suite:
        type: choice
        options: [containers, rest, machines, machines-rest]

permissions:
  contents: read

concurrency: slow-tests

env:
  # `rest` and `machines-rest` rotate through the tests that the other two leave out.
  SUITE: >-
    ${{ inputs.suite || fromJSON('{"23 1 * * *": "containers", "23 9 * * 0": "rest",
    "23 9 * * 3": "machines", "23 9 * * 6": "machines-rest"}')[github.event.schedule] }}

jobs:
  suite:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      name: ${{ steps.suite.outputs.name }} # a job's condition cannot read `env`
    steps:
      - id: suite
        run: echo "name=$SUITE" >> "$GITHUB_OUTPUT"

  containers:
    needs: suite
    if: ${{ !startsWith(needs.suite.outputs.name, 'machines') }}
    runs-on: ubuntu-24.04
    timeout-minutes: 240 # three hours of tests, after setup and the images
    steps:
      # By digest, not by tag: a tag can be moved.
      - &checkout
        uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0 # the version is made from tags
      # Some database servers come from conda-forge. The container sees only the checkout.
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          micromamba-binary-path: ${{ github.workspace }}/.swarmdrill/bin/micromamba
          init-shell: none
      # The rotation starts with the oldest results, so it needs those that nobody has committed yet.
      - &restore-results
        uses: actions/cache/restore@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
        with:
          path: .swarmdrill/slow-tests.json
          key: slow-tests-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: slow-tests-
      # Ubuntu 24.04 has no Vagrant in its archive, so the tests run as root in a privileged Debian container.
      - run: >-
          examples/ci/in-debian sh -c 'cp .swarmdrill/bin/micromamba /usr/local/bin &&
          apt-get install --quiet --yes --no-install-recommends make jq restic chromium chromium-driver &&
          make setup && .venv/bin/python tests/build_images.py &&
          .venv/bin/python -m nightly.record .swarmdrill/slow-tests.json &&
          CI_REQUIRE_SERVERS=1 make nightly ARGS="--again --suite=$1"' sh "$SUITE"
        env:
          PACKAGE: .
          CI: "true"
      - &copy-results
        if: always()
        run: cp docs/measured/slow-tests.json .swarmdrill/
      - &save-results
        if: always()
        uses: actions/cache/save@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
        with:
          path: .swarmdrill/slow-tests.json
          key: slow-tests-${{ github.run_id }}-${{ github.run_attempt }}
      - &upload
        if: always()
        uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
        with:
          name: slow-tests
          path: |
            reports/
            docs/measured/
            docs/evidence/
          retention-days: 14

  # This needs a runner of your own, with libvirt (docs/labs.md). Set the variable MACHINES_RUNNER to its label.
  machines:
    needs: suite
    if: ${{ startsWith(needs.suite.outputs.name, 'machines') && vars.MACHINES_RUNNER }}
    runs-on: ${{ vars.MACHINES_RUNNER }}
    timeout-minutes: 300
    steps:
      - *checkout
      - *restore-results
      - run: |
          make setup PROVIDER=libvirt
          .venv/bin/python tests/build_images.py
          .venv/bin/python -m nightly.record .swarmdrill/slow-tests.json
          make nightly-machines ARGS="--again --suite=$SUITE"
      - *copy-results
      - *save-results
      - *upload
