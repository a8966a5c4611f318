# Tests the backup procedure of the repository that uses it: docs/ci.md, and examples/ci/github/certify.yml.
name: swarmdrill certify
description: Proves that your backup procedure brings your Docker Swarm back, and signs a certificate.

inputs:
  drill:
    description: Path of the drill file, relative to the repository root.
    default: drill.yaml
  key:
    description: The private signing key, from a secret. Without one, nobody can check the signature later. Pull requests ignore it.
    default: ""
  options:
    description: Extra arguments for the command, separated by spaces, such as --trials=3.
    default: ""
  package:
    description: The swarmdrill package to install, as a wheel in your repository or a git URL. Defaults to this commit.
    default: ""
  name:
    description: The name of the artifact and of the cache. Give each drill of a repository its own.
    default: certificate
  minutes:
    description: Time limit for the drill. Keep it ten minutes below the job's timeout, so that the reports are kept.
    default: "50"
  command:
    description: The command to run, which is certify, upgrade or verify.
    default: certify
  variables:
    description: Names of more variables to pass on, separated by spaces. Those that the stacks and logins use need no entry.
    default: ""
  cache:
    description: Whether to cache node images and downloaded packages. Pull requests from forks can read the cache.
    default: "true"
  image:
    description: >-
      The Debian 13 image on which swarmdrill's Dockerfile is built, such as a copy in your registry. Defaults to a pinned
      debian:trixie. An image that you have built from that Dockerfile is used as it is.
    default: ""

outputs:
  verdict:
    description: >-
      For certify: restores, restores-with-losses, does-not-restore, or unknown (also if there is no certificate).
      For a rehearsed upgrade: go, no-go or unknown. Otherwise: passed, failed or unknown.
    value: ${{ steps.drill.outputs.verdict }}
  unproven:
    description: >-
      The number of listed stores and traffic steps that are not proven, including accepted ones. It is empty if the
      run judged no drill file.
    value: ${{ steps.drill.outputs.unproven }}
  junit:
    description: A pattern that matches the JUnit reports. It is empty if there are none.
    value: ${{ steps.drill.outputs.junit }}

runs:
  using: composite
  steps:
    - name: Find out whose code this is
      id: trust
      shell: bash
      env:
        EVENT: ${{ github.event.workflow_run.event || github.event_name }}
        COMMENTED_PULL_REQUEST: ${{ github.event.issue.pull_request.url }}
        SOURCE: ${{ github.event.pull_request.head.repo.full_name || github.event.workflow_run.head_repository.full_name }}
        COMMAND: ${{ inputs.command }}
        OPTIONS: ${{ inputs.options }}
      run: |
        origin=branch
        if [[ $EVENT == merge_group ]]; then
          origin=pull-request
        elif [[ $EVENT == pull_request* || -n $COMMENTED_PULL_REQUEST ]]; then
          # An unknown source counts as a fork.
          origin=fork
          [[ $SOURCE != "$GITHUB_REPOSITORY" ]] || origin=pull-request
        fi
        echo "origin=$origin" >> "$GITHUB_OUTPUT"
        # The directory of the signed results that this run continues. A pull request continues none.
        if [[ $origin == branch && $COMMAND == certify ]]; then
          echo "chain=reports/certificates" >> "$GITHUB_OUTPUT"
        elif [[ $origin == branch && $COMMAND == verify && $OPTIONS == *--drill* ]]; then
          echo "chain=reports/verifications" >> "$GITHUB_OUTPUT"
        fi
    - name: Get the earlier certificates
      if: steps.trust.outputs.chain
      uses: actions/cache/restore@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
      with:
        path: ${{ steps.trust.outputs.chain }}
        # A cache cannot be changed: each run saves its own, and the next one takes the newest.
        key: swarmdrill-${{ inputs.name }}--run-${{ github.run_id }}-${{ github.run_attempt }}
        restore-keys: swarmdrill-${{ inputs.name }}--run-
    - name: Get the node images
      if: inputs.cache == 'true'
      uses: actions/cache/restore@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
      with:
        path: ${{ runner.temp }}/swarmdrill-cache
        key: swarmdrill-${{ inputs.name }}--nodes-${{ runner.arch }}-newest
        restore-keys: swarmdrill-${{ inputs.name }}--nodes-${{ runner.arch }}-
    - name: Run swarmdrill
      id: drill
      shell: bash
      env:
        INPUT_ORIGIN: ${{ steps.trust.outputs.origin }}
        INPUT_CHAIN: ${{ steps.trust.outputs.chain }}
        INPUT_COMMAND: ${{ inputs.command }}
        INPUT_DRILL: ${{ inputs.drill }}
        INPUT_KEY: ${{ steps.trust.outputs.origin == 'branch' && inputs.key || '' }}
        INPUT_OPTIONS: ${{ inputs.options }}
        INPUT_PACKAGE: ${{ inputs.package }}
        INPUT_MINUTES: ${{ inputs.minutes }}
        INPUT_VARIABLES: ${{ inputs.variables }}
        INPUT_CACHE: ${{ inputs.cache }}
        INPUT_IMAGE: ${{ inputs.image }}
      run: exec "$GITHUB_ACTION_PATH/examples/ci/run-action"
    - name: Keep the certificates for the next run
      # A failed certificate belongs to the chain too.
      if: always() && steps.trust.outputs.chain
      uses: actions/cache/save@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
      with:
        path: ${{ steps.trust.outputs.chain }}
        key: swarmdrill-${{ inputs.name }}--run-${{ github.run_id }}-${{ github.run_attempt }}
    - name: Keep the node images for the next run
      # Only the event pull_request has a cache of its own. The others would write to the default branch's.
      if: >-
        always() && steps.drill.outputs.cache-digest
        && (steps.trust.outputs.origin == 'branch' || github.event_name == 'pull_request')
      uses: actions/cache/save@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
      with:
        path: ${{ runner.temp }}/swarmdrill-cache
        key: swarmdrill-${{ inputs.name }}--nodes-${{ runner.arch }}-${{ steps.drill.outputs.cache-digest }}
    - name: Keep the certificate and the reports
      if: always()
      uses: actions/upload-artifact@cf430e030ddbb5b0abf93d22962f4752f3646cd9 # v7.0.2
      with:
        name: ${{ inputs.name }}
        path: reports/ # certificate.html and .svg, junit/scenarios.xml, and Allure's report html/index.html
