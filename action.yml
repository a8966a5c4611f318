# Certifies the backup procedure of the repository that uses it: docs/ci.md, and examples/ci/github/certify.yml.
name: swarmdrill certify
description: Proves that your backup procedure brings your Docker Swarm back, and signs a certificate.

inputs:
  drill:
    description: Path of the drill file, relative to the repository root.
    default: drill.yaml
  key:
    description: The private signing key, from a secret. Without one, nobody can check the signature later.
    default: ""
  options:
    description: Extra options for `swarmdrill certify`, separated by spaces, such as --trials=3.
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

outputs:
  verdict:
    description: restores, restores-with-losses, does-not-restore, or unknown (also if there is no certificate).
    value: ${{ steps.certify.outputs.verdict }}

runs:
  using: composite
  steps:
    - name: Get the earlier certificates
      uses: actions/cache/restore@5a3ec84eff668545956fd18022155c47e93e2684 # v4.2.3
      with:
        path: reports/certificates
        # A cache cannot be changed: each run saves its own, and the next one takes the newest.
        key: swarmdrill-${{ inputs.name }}--run-${{ github.run_id }}-${{ github.run_attempt }}
        restore-keys: swarmdrill-${{ inputs.name }}--run-
    - name: Certify
      id: certify
      shell: bash
      env:
        DRILL: ${{ inputs.drill }}
        KEY: ${{ inputs.key }}
        OPTIONS: ${{ inputs.options }}
        PACKAGE: ${{ inputs.package }}
        MINUTES: ${{ inputs.minutes }}
      run: |
        # Outside of the workspace: no artifact and no cache can get the key.
        private=$(mktemp --directory "$RUNNER_TEMP/swarmdrill.XXXXXX")
        trap 'rm -rf "$private"' EXIT
        cp "$GITHUB_ACTION_PATH"/examples/ci/{in-debian,prepare-debian,certify-signed} "$private"
        if [[ -n $KEY ]]; then
          printf '%s\n' "$KEY" > "$private/key"
        fi
        unset KEY
        if [[ -z $PACKAGE ]]; then
          export PACKAGE=$private/swarmdrill.tar
          tar --create --file="$PACKAGE" --directory="$GITHUB_ACTION_PATH" .
          cp "$GITHUB_ACTION_PATH/requirements.lock" "$private"
        fi
        read -ra options <<< "${OPTIONS//$'\n'/ }"
        status=0
        DRILLED_REPOSITORY=$PWD "$private/in-debian" "$private/certify-signed" "$MINUTES" "${options[@]}" "$DRILL" || status=$?
        verdict=unknown
        if [[ reports/certificate.json -nt $private/in-debian ]]; then
          verdict=$(sed -n 's/^  "verdict": "\(.*\)",$/\1/p' reports/certificate.json)
        else
          printf '\n## No certificate\n\nNothing is known of the backup. The log says why (exit status %s).\n' "$status" >> "$GITHUB_STEP_SUMMARY"
        fi
        echo "verdict=$verdict" >> "$GITHUB_OUTPUT"
        exit "$status"
    - name: Keep the certificates for the next run
      if: always() # a bad one belongs to the chain too
      uses: actions/cache/save@5a3ec84eff668545956fd18022155c47e93e2684 # v4.2.3
      with:
        path: reports/certificates
        key: swarmdrill-${{ inputs.name }}--run-${{ github.run_id }}-${{ github.run_attempt }}
    - name: Keep the certificate and the reports
      if: always()
      uses: actions/upload-artifact@ea165f8d65b6e75b540449e92b4886f43607fa02 # v4.6.2
      with:
        name: ${{ inputs.name }}
        path: reports/ # certificate.html and .svg, junit/scenarios.xml, and Allure's report html/index.html
