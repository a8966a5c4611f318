# Checks that your backup procedure restores your stack. Include it from your .gitlab-ci.yml:
#
#   include:
#     - remote: https://raw.githubusercontent.com/OWNER/swarmdrill/COMMIT/examples/ci/gitlab/certify.yml
#   variables:
#     PACKAGE: swarmdrill @ git+https://github.com/OWNER/swarmdrill@COMMIT  # or the path of a wheel in your repository
#
# Other variables:
#   CERTIFICATE_KEY     the private key, of the type File; merge requests ignore it
#   DRILL               the drill file (default drill.yaml)
#   DRILL_COMMAND       certify (default), upgrade or verify
#   CERTIFY_OPTIONS     more arguments for that command
#   NO_HISTORY_STATUS   the exit code of a run that passes, but finds no earlier results in the cache (default 0)
#   IMAGE_ARCHIVES      `docker save` archives from earlier jobs' artifacts, such as images/*.tar
#   DOCKER_AUTH_CONFIG  registry logins; the project's own registry needs none
#   PIP_INDEX_URL, NPM_CONFIG_REGISTRY, CONDA_CHANNEL_ALIAS, DEBIAN_MIRROR, DEBIAN_SECURITY_MIRROR   package mirrors
# The runner needs the Docker executor with `privileged = true`: docs/ci.md. To use another runner or stage, or an image
# that you have built from swarmdrill's Dockerfile, which needs no PACKAGE, override those keys:
#
#   swarmdrill certify: {tags: [my-runner], stage: verify, image: registry.example.com/swarmdrill:1}

swarmdrill certify:
  # Pinned by digest, because it runs as root. Keep it in sync with the Dockerfile.
  image: debian:trixie-20260421@sha256:35b8ff74ead4880f22090b617372daff0ccae742eb5674455d542bef71ef1999
  inherit:
    default: false
  stage: test
  tags: [swarmdrill-privileged]
  rules:
    - if: $CI_PIPELINE_SOURCE == "merge_request_event"
      variables:
        DRILL_CACHE_POLICY: pull # merge requests stay out of the certificate chain
    - if: $CI_PIPELINE_SOURCE =~ /^(schedule|web)$/
  timeout: 75 minutes
  resource_group: $CI_JOB_NAME_SLUG-$CI_COMMIT_REF_SLUG # one at a time: each certificate refers to the previous one
  variables:
    LANG: C.UTF-8
    DRILL_CACHE_POLICY: pull-push
    RUNNER_SCRIPT_TIMEOUT: 60m # shorter than the job's, so that the reports are uploaded after a timeout
  script:
    # Without this, GitLab Runner before 19.1 turns every exit code into 1.
    - trap 'exit $?' ERR
    # A copy of prepare-debian, which explains these steps. An included file cannot bring scripts with it.
    - |
      cgroups=${CGROUPS:-/sys/fs/cgroup}
      if [[ -e $cgroups/cgroup.type ]]; then
        mkdir -p "$cgroups/init"
        read -ra controllers <<< "$(< "$cgroups/cgroup.controllers")"
        for attempts_left in 4 3 2 1 0; do
          mapfile -t pids < "$cgroups/cgroup.procs"
          for pid in "${pids[@]}"; do
            echo "$pid" 2>/dev/null > "$cgroups/init/cgroup.procs" || true
          done
          echo "${controllers[@]/#/+}" > "$cgroups/cgroup.subtree_control" && break
          ((attempts_left)) || exit 1
        done
      fi
    # A job that cannot be prepared exits 3, because that says nothing about the backup.
    - place=${PLACE:-/opt/swarmdrill}
    # The runner clones with umask 0000. Programs such as MariaDB ignore a configuration file that everybody may write.
    - chmod -R go-w . || exit 3
    # The certificate authorities that the runner trusts.
    - |
      _authorities=$(awk '/-----BEGIN CERTIFICATE-----/, /-----END CERTIFICATE-----/' /dev/null ${CI_SERVER_TLS_CA_FILE:+"$CI_SERVER_TLS_CA_FILE"} /etc/gitlab-runner/certs/ca.crt 2> /dev/null) || true
      if [ -n "$_authorities" ]; then
        mkdir -p /etc/ssl/certs /usr/local/share/ca-certificates || exit 3
        echo "$_authorities" | tee /usr/local/share/ca-certificates/host.crt >> /etc/ssl/certs/ca-certificates.crt || exit 3
        echo 'Acquire::https::CaInfo "/etc/ssl/certs/ca-certificates.crt";' > /etc/apt/apt.conf.d/00authorities || exit 3
      fi
    - |
      if [[ ! -e $place/pyvenv.cfg ]]; then
        [[ -n ${PACKAGE:-} ]] || { echo "Set PACKAGE, which says which swarmdrill to install."; exit 2; }
        if [ -n "${DEBIAN_MIRROR:-}${DEBIAN_SECURITY_MIRROR:-}" ]; then
          find /etc/apt -type f -path '/etc/apt/sources.list*' -exec perl -pi -e \
            's{https?://deb\.[a-z]+\.org/debian(-security)?/?(?!\S)}{$ENV{$1 ? "DEBIAN_SECURITY_MIRROR" : "DEBIAN_MIRROR"} || $&}e' {} + || exit 3
        fi
        apt-get update --quiet || exit 3
        DEBIAN_FRONTEND=noninteractive apt-get install --yes --no-install-recommends ca-certificates git python3 python3-venv || exit 3
        if ! command -v python3.15 > /dev/null; then
          python3 -m venv /tmp/conda || exit 3
          /tmp/conda/bin/pip install --quiet --disable-pip-version-check py-rattler==0.30.2 || exit 3
          /tmp/conda/bin/python -c 'from asyncio import run; import os, sys, rattler as r; run(r.install(run(r.solve([os.path.join(os.getenv("CONDA_CHANNEL_ALIAS", ""), "conda-forge")], ["python=3.15", "nodejs=26"], r.Gateway(sys.prefix + "/index"), virtual_packages=r.VirtualPackage.detect())), sys.argv[1], cache_dir=sys.prefix + "/cache", show_progress=False)); os._exit(0)' /opt/swarmdrill-runtimes || exit 3
          ln --symbolic --force /etc/ssl/certs/ca-certificates.crt /opt/swarmdrill-runtimes/ssl/cacert.pem || exit 3
          echo cafile=/etc/ssl/certs/ca-certificates.crt | install -D --mode=644 /dev/stdin /opt/swarmdrill-runtimes/etc/npmrc || exit 3
          ln --symbolic --force /opt/swarmdrill-runtimes/bin/{python3.15,node,npm} /usr/local/bin || exit 3
        fi
        python3.15 -m venv "$place" || exit 3
        # A job cannot build its own image, so it runs the Dockerfile's scripts. A wheel or an older commit has none,
        # and leaves the work to pip and setup.
        _git_url='git\+([^#]+)@([^@#/:]+)$'
        if [[ $PACKAGE =~ $_git_url ]]; then
          git clone --quiet --no-checkout "${BASH_REMATCH[1]}" "$place/source" || exit 3
          git -C "$place/source" checkout --quiet "${BASH_REMATCH[2]}" || exit 3
          for _script in container/install-{packages,allure,python}; do
            [[ ! -e $place/source/$_script ]] || env --chdir="$place/source" --unset=PIP_CONSTRAINT "$_script" || exit 3
          done
        fi
      elif [[ -n ${PACKAGE:-} ]]; then
        "$place/bin/pip" uninstall --quiet --yes swarmdrill || exit 3
      fi
    - git config --global --add safe.directory "$PWD"
    - '[[ -z ${PACKAGE:-} ]] || "$place/bin/pip" install --quiet --disable-pip-version-check "$PACKAGE" || exit 3'
    - export PATH="$place/bin:$PATH"
    # A pipeline's variables for docker:dind reach this job too, which has its own engine and no such service.
    - if [[ ${DOCKER_HOST:-} == tcp://docker:* ]]; then unset DOCKER_HOST DOCKER_TLS_VERIFY DOCKER_CERT_PATH; fi
    - if [[ ${DOCKER_DRIVER:-} == overlay2 ]]; then unset DOCKER_DRIVER; fi
    - swarmdrill setup || exit 3
    # These variables start with an underscore, so that they hide none that a Compose file uses.
    - |
      (
        # Outside the workspace, so that no key or login can end up in an artifact or a cache.
        _private=$(mktemp --directory)
        trap 'rm -rf "$_private"' EXIT
        _command=${DRILL_COMMAND:-certify}
        read -ra _arguments <<< "${CERTIFY_OPTIONS:-}"
        _words=" ${_arguments[*]} "
        case $_command in
        certify) _arguments+=("${DRILL:-drill.yaml}") ;;
        upgrade)
          if [[ $_words =~ \ --(from|pair)[=\ ] && ! $_words =~ \ --(drill|stack|from-backup)[=\ ] ]]; then
            _arguments+=(--drill="${DRILL:-drill.yaml}")
          fi ;;
        verify) ;;
        *) echo "DRILL_COMMAND must be certify, upgrade or verify."; exit 2 ;;
        esac

        if [[ ${CI_MERGE_REQUEST_SOURCE_PROJECT_ID:-} != "${CI_MERGE_REQUEST_PROJECT_ID:-}" ]]; then
          echo "This merge request comes from a fork, so it gets no credentials."
          for _name in $(compgen -e); do
            [[ ! ${_name^^} =~ PASS|SECRET|TOKEN|KEY|CREDENTIAL|AUTH|JWT|^REGISTRY_|^OTEL_|^CI_REPOSITORY_URL$ ]] || unset "$_name"
          done
        fi
        if [[ -n ${CI_MERGE_REQUEST_PROJECT_ID:-} ]]; then
          echo "This is a merge request: it gets a throwaway key, and stays out of the certificate chain."
          rm -rf reports/certificates reports/verifications
        elif [[ -f ${CERTIFICATE_KEY:-} ]]; then
          cp "$CERTIFICATE_KEY" "$_private/key"
        elif [[ -n ${CERTIFICATE_KEY:-} ]]; then
          printf '%s\n' "$CERTIFICATE_KEY" > "$_private/key"
        else
          echo "CERTIFICATE_KEY is not set, so nobody can check this run's signature later."
        fi
        unset CERTIFICATE_KEY
        [[ -e $_private/key ]] || swarmdrill keygen "$_private/key" > /dev/null || exit 3
        [[ $_command == verify && ! $_words =~ \ --drill[=\ ] ]] || _arguments=(--key="$_private/key" "${_arguments[@]}")

        job_step() { "$place/bin/python" -P -m swarmdrill.ci_job "$@"; }
        job_step restore-cache .swarmdrill-cache || exit 3
        trap 'job_step save-cache .swarmdrill-cache > /dev/null || true; rm -rf "$_private"' EXIT
        for _archive in ${IMAGE_ARCHIVES:-}; do
          docker load --quiet --input="$_archive" || exit 2
        done > "$_private/loaded"
        sed -Ei 's,^Loaded image: (docker\.io/(library/)?)?,,' "$_private/loaded"
        [[ -z ${DOCKER_AUTH_CONFIG:-} ]] || printf '%s\n' "$DOCKER_AUTH_CONFIG" > "$_private/config.json"
        if [[ -n ${CI_REGISTRY:-} && -n ${CI_REGISTRY_PASSWORD:-} ]]; then
          docker --config="$_private" login --username="$CI_REGISTRY_USER" --password-stdin "$CI_REGISTRY" <<< "$CI_REGISTRY_PASSWORD" || true
        fi
        job_step prepare "$_command" "${_arguments[@]}" > "$_private/images" || exit 3
        export SWARMDRILL_JOB_IMAGES=
        while read -r _image; do
          # The engine may outlive the job, so it can still have an earlier job's image under the same tag.
          if grep -qxF -- "$_image" "$_private/loaded" || { [[ $_image == *@* ]] && docker image inspect -- "$_image" &> /dev/null; }; then
            echo "$_image needs no pull."
          elif ! docker --config="$_private" pull --quiet -- "$_image"; then
            # This is no error yet: the drill's own steps or logins may provide the image.
            ! docker image inspect -- "$_image" &> /dev/null || docker rmi --force -- "$_image" > /dev/null || exit 3
            continue
          fi
          [[ $_image != *@* ]] || job_step tag-pinned-image "$_image" "$_image" || exit 3
          SWARMDRILL_JOB_IMAGES+=" $_image"
        done < "$_private/images"

        _chain=reports/certificates
        [[ $_command != verify ]] || _chain=reports/verifications
        _history=$(compgen -G "$_chain/*.dsse.json" || true)
        _status=0
        swarmdrill "$_command" --reports-dir=reports "${_arguments[@]}" || _status=$?
        if [[ -z ${CI_MERGE_REQUEST_PROJECT_ID:-} && ($_command == certify || ($_command == verify && $_words =~ \ --drill[=\ ])) ]]; then
          openssl pkey -in "$_private/key" -pubout -out "$_private/public" || exit $((_status ? _status : 3))
          # Only the chain counts here. The exit code would also reflect other drills in the cache, such as a renamed one.
          swarmdrill certificates --key="$_private/public" --reports-dir=reports --metrics="$_private/chain.prom" || true
          grep -qs '^swarmdrill_certificate_problems.* 0\.0$' "$_private/chain.prom" || _status=$((_status ? _status : 1))
          if [[ -z $_history ]]; then
            echo "WARNING: No earlier results. Unless this is the job's first run, its history has expired, and this run was compared with no earlier one."
            echo "To get the history back, copy $_chain from an earlier run's artifact into the workspace."
            _status=$((_status ? _status : ${NO_HISTORY_STATUS:-0}))
          fi
        fi
        exit "$_status"
      )
  cache:
    - key: swarmdrill-certificates-$CI_JOB_NAME_SLUG-$CI_COMMIT_REF_SLUG
      when: always # failed certificates belong to the chain too
      policy: $DRILL_CACHE_POLICY
      paths:
        - reports/certificates/
        - reports/verifications/
    - key: swarmdrill-nodes-$CI_JOB_NAME_SLUG
      when: always
      paths:
        - .swarmdrill-cache/
  artifacts:
    name: certificate
    when: always
    paths:
      - reports/ # certificate.html and .svg, and Allure's report html/index.html
    reports:
      junit: reports/junit/*.xml
