# swarmdrill with everything that it needs, including a Docker Engine for its labs: docs/install.md.
# The launcher, the dev container and the GitHub action build this file. The GitLab template runs its install scripts.

# Any Debian 13. The default is pinned by digest, because the container is privileged.
ARG BASE_IMAGE=debian:trixie-20260421@sha256:35b8ff74ead4880f22090b617372daff0ccae742eb5674455d542bef71ef1999
FROM $BASE_IMAGE
ENV LANG=C.UTF-8
WORKDIR /usr/src/swarmdrill

# The host's package mirrors. The launcher and the action pass them, and write the optional host-authorities.crt.
ARG DEBIAN_MIRROR
ARG DEBIAN_SECURITY_MIRROR
ARG CONDA_CHANNEL_ALIAS
ARG NPM_CONFIG_REGISTRY
ARG PIP_INDEX_URL
ARG PIP_TRUSTED_HOST

# The layers are ordered by how often their inputs change.
COPY container/install-packages container/host-authorities.cr[t] container/
RUN container/install-packages

COPY container/install-runtimes container/requirements-s3.lock container/
COPY examples/ci/host-sources examples/ci/
RUN container/install-runtimes

ENV PATH=/opt/swarmdrill/bin:$PATH XDG_STATE_HOME=/var/lib/swarmdrill-tools
COPY container/install-allure container/
COPY harness/swarmdrill/_internal/reports/allure/generator/*.json harness/swarmdrill/_internal/reports/allure/generator/
RUN container/install-allure

COPY container/install-python container/
COPY requirements-pip.lock requirements.lock ./
RUN container/install-python

# container/enter gives this account the user's ids. Docker's socket makes it root anyway, so sudo adds no rights.
RUN useradd --create-home --shell /bin/bash --groups docker drill \
    && echo 'drill ALL=(ALL:ALL) NOPASSWD: ALL' > /etc/sudoers.d/drill \
    && install --directory --mode=1777 "$XDG_STATE_HOME" \
    && mkdir "$XDG_STATE_HOME/swarmdrill/bin" \
    && ln --symbolic /usr/bin/docker "$XDG_STATE_HOME/swarmdrill/bin/docker"
LABEL swarmdrill.installed=true

# With any value, container/enter can replace this copy of the source with a mounted clone.
ARG EDITABLE=
COPY . .
RUN PYTHONWARNINGS=ignore pip install --quiet --no-cache-dir --no-deps --no-build-isolation ${EDITABLE:+--editable} . \
    && chmod --recursive a+rX container
