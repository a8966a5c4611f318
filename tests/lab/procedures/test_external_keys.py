"""The keys of drill.yaml that no table of cases uses take effect on a lab: the backup's first step fails otherwise."""

import json

import pytest

from product.checkout import PROVIDER

pytestmark = [pytest.mark.nightly, pytest.mark.skipif(PROVIDER != "docker", reason="its drill names the provider")]
STACK = """
services:
  web:
    image: nginx
    environment: {COLOUR: "${DRILL_COLOUR}", TOKEN: real, TARGET: real}
    ports: ["8080:80"]
    networks: [edge]
    volumes: ["cache:/cache"]
    configs: [settings]
    secrets: [word]
networks: {edge: {external: true}}
volumes: {cache: {external: true}}
configs: {settings: {external: true}}
secrets: {word: {file: word.txt}}
"""
DRILL = """
version: 2
stack: compose.yaml
lab: {managers: 1, provider: docker, engine: 26.1.5, timeout_scale: 3, publish_as_host: true, network: isolated}
external:
  networks: [edge]
  volumes: [cache]
  configs: [settings]
  files: [word.txt]
  binds: [/srv/archive/]
  variables: {DRILL_COLOUR: blue}
redirect:
  web: {unset: [TOKEN], environment: {TARGET: lab}, binds: {/archive: /srv/archive}}
backup:
  - service: web
    run: >-
      test "$COLOUR $TARGET ${TOKEN-unset}" = "blue lab unset" &&
      test -s /settings && test -s /run/secrets/word && test -d /cache && test -d /archive
  - run: systemctl stop docker.socket docker
  - run: rm -rf /srv/backup && cp -a /var/lib/docker/swarm /srv/backup && systemctl start docker
keep: [/srv/backup]
disasters: [stack-removed]
restore:
  - run: systemctl stop docker.socket docker
  - run: rm -rf /var/lib/docker/swarm && cp -a /srv/backup /var/lib/docker/swarm && systemctl start docker
probes: [{http: "http://{node}:8080/"}]
targets: {rpo: 1h, service_outage: 10m}
"""


def test_service_gets_its_placeholders_and_its_redirect(product):
    drill, reports = product.tmp_path / "drill.yaml", product.tmp_path / "reports"
    drill.write_text(DRILL)
    drill.with_name("compose.yaml").write_text(STACK)
    process = product.swarmdrill("certify", str(drill), f"--reports-dir={reports}", seconds=1200)
    assert process.returncode == 0, process.stdout + process.stderr
    assert json.loads((reports / "certificate.json").read_bytes())["verdict"] == "restores"
