# Checks that your backup procedure restores your stack: for each pull request, and twice a week. It uses the drill.yaml
# from `swarmdrill init`. Copy it to .github/workflows/ and fill in OWNER and COMMIT, as docs/ci.md says.
name: swarmdrill certifies the backup

on:
  pull_request:
  workflow_dispatch:
  schedule:
    - cron: "7 3 * * 0,3" # in UTC; GitHub evicts caches that are unused for a week

permissions:
  contents: read
  packages: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  # Other runs wait for each other, because each certificate refers to the previous one.
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

env:
  SWARMDRILL_ENGINE: "26.1.5" # your Docker Engine version, from those that `swarmdrill engines` lists; `lab.engine` in drill.yaml overrides it
  TAG: ${{ github.sha }} # the drill gets every variable that your Compose files use

jobs:
  certify:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      # Adapt or remove these two steps. The drill uses the job's images, and pulls the others with the job's logins.
      - name: Log in to the registry
        if: github.event_name != 'pull_request' || github.event.pull_request.head.repo.full_name == github.repository
        env:
          TOKEN: ${{ github.token }}
        run: docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$TOKEN"
      - name: Build the application
        if: hashFiles('Dockerfile')
        run: docker build --tag "ghcr.io/${GITHUB_REPOSITORY,,}:$TAG" .
      - uses: OWNER/swarmdrill@COMMIT
        id: drill
        with:
          drill: drill.yaml
          key: ${{ secrets.CERTIFICATE_KEY }} # the private key; create it once with `swarmdrill keygen`
      - name: Publish the JUnit report
        if: ${{ !cancelled() && steps.drill.outputs.junit }}
        uses: mikepenz/action-junit-report@a16be3a69023e9bd7e748ede768b3282ea7b30ce # v6.7.1
        with:
          report_paths: ${{ steps.drill.outputs.junit }}
          annotate_only: true # needs no write permission, so it works for forks too
