# Drills backup and restore of a Docker Swarm. Copy it to a repository that has ci/swarmdrill/, as docs/ci.md says.
# These jobs run the built-in scenarios. To certify your own procedure or to rehearse an upgrade, include certify.yml.
#
# Runners that the jobs need, by tag:
#   swarmdrill-privileged  Docker executor with `privileged = true`
#   swarmdrill-kvm         the same, on a host whose /dev/kvm every user may write to
# A shell executor also works if its user may use Docker: change RUN. A docker:dind service does not work: the drill
# reaches its nodes on 127.0.0.1, so setup has to start the engine in the job's own container.

variables:
  # The swarmdrill version to install: a commit, or the path of a wheel in this repository.
  PACKAGE: swarmdrill @ git+https://github.com/OWNER/swarmdrill@COMMIT
  # The Docker Engine version that you run, one that `swarmdrill engines` lists. Change it here: a variable of the
  # project or of a pipeline would also override the matrix below.
  SWARMDRILL_ENGINE: "26.1.5"
  RUN: ci/swarmdrill/prepare-debian # on a shell executor: ci/swarmdrill/in-debian
  RUNNER_SCRIPT_TIMEOUT: 60m # shorter than the job's, so that the reports are uploaded after a timeout

default:
  # Pinned by digest, because it runs as root. Keep it in sync with in-debian.
  image: debian:trixie-20260421@sha256:35b8ff74ead4880f22090b617372daff0ccae742eb5674455d542bef71ef1999
  interruptible: true # by a newer pipeline of the same branch
  before_script:
    - trap 'exit $?' ERR # without this, GitLab Runner before 19.1 turns every exit code into 1
    - chmod -R go-w . # the runner clones with umask 0000, and some programs ignore files that everybody may write
  artifacts: &kept # a job's own `artifacts` replaces all of this
    name: reports-$CI_JOB_NAME_SLUG
    when: always
    expire_in: 2 weeks
    paths:
      - reports/
    reports:
      junit: reports/junit/scenarios.xml

# The two core scenarios: restore all managers, and only one.
core:
  tags: [swarmdrill-privileged]
  timeout: 75 minutes # in each job: GitLab ignores it under `default`
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
  script:
    - '"$RUN" swarmdrill scenarios --quick'

# The whole catalogue.
drill on containers:
  tags: [swarmdrill-privileged]
  timeout: 135 minutes
  variables:
    RUNNER_SCRIPT_TIMEOUT: 120m # three times what the catalogue takes on two cores
  rules:
    - if: $CI_PIPELINE_SOURCE =~ /^(schedule|web)$/
  script:
    - '"$RUN" swarmdrill scenarios -n auto'

# The same drill in four parallel jobs, whose results the next job merges.
drill in parts:
  tags: [swarmdrill-privileged]
  timeout: 75 minutes
  parallel: 4
  rules:
    - if: $CI_PIPELINE_SOURCE =~ /^(schedule|web)$/
  script:
    - '"$RUN" swarmdrill scenarios -n auto --shard="$CI_NODE_INDEX/$CI_NODE_TOTAL" --reports-dir="reports/part-$CI_NODE_INDEX"'
  artifacts:
    <<: *kept
    reports:
      junit: reports/part-*/junit/scenarios.xml

put the parts together:
  tags: [swarmdrill-privileged]
  timeout: 75 minutes
  needs: [drill in parts]
  rules:
    - if: $CI_PIPELINE_SOURCE =~ /^(schedule|web)$/
      when: always # if a shard failed or is missing, this job fails too and lists the missing results
  script:
    - '"$RUN" sh -c "swarmdrill merge reports/part-*"'
  artifacts:
    <<: *kept
    reports:
      junit: reports/junit/*.xml # no-verdict.xml names what is missing

drill on machines:
  tags: [swarmdrill-kvm]
  timeout: 360 minutes
  rules:
    - if: $CI_PIPELINE_SOURCE =~ /^(schedule|web)$/
  variables:
    RUNNER_SCRIPT_TIMEOUT: 345m # on one lab at a time, the catalogue takes hours
    SWARMDRILL_PROVIDER: libvirt
    SWARMDRILL_STATE_DIR: .swarmdrill # in the workspace, for the cache
  script:
    - '"$RUN" swarmdrill scenarios'
  cache:
    key: swarmdrill-boxes-$SWARMDRILL_ENGINE # box names include a content hash, so an outdated box is never used
    when: always
    paths:
      - .swarmdrill/boxes/

# The same drill for each version. Start it manually.
drill on each Docker version:
  extends: drill on machines
  parallel:
    matrix:
      - SWARMDRILL_ENGINE: ["20.10.24", "26.1.5", "28.5.2"]
  rules:
    - if: $CI_PIPELINE_SOURCE =~ /^(schedule|web)$/
      when: manual
      allow_failure: true
