"""Passwords in a drill's steps, probes and traced scripts reach no report of `certify` or `upgrade`."""

import json
import re
from hashlib import sha256
from pathlib import Path

import pytest
import yaml

from product.checkout import NEWER_ENGINE, PROVIDER

pytestmark = [pytest.mark.nightly, pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines")]
PLANTED = "9Example"
ERROR = "tar: absent: Cannot stat"
UPLOADS = "/var/lib/docker/volumes/app_uploads/_data"
STACK = """
services:
  web:
    image: nginx
    volumes: ["uploads:/uploads"]
    ports: [{target: 80, published: 8080, mode: host}]
    secrets: [by-hand]
    deploy: {endpoint_mode: dnsrr}
volumes: {uploads: {}}
secrets: {by-hand: {external: true}}
"""
SCRIPT = f"""
set -eux
DB_PASS='one${PLANTED}'
db_password=two{PLANTED}
ADMIN_PASS="${{ADMIN_PASS:-three{PLANTED}}}"
: mysqldump -p"$DB_PASS" -p"$(echo "$db_password")" -e "first line
second line $ADMIN_PASS"
: "$(seq -f "$db_password %g" 1000)"
tar -cf /tmp/absent.tar absent
"""
ENV_FILE = f"DB_PASSWORD=file{PLANTED}\n"
STEPS = [
    {"run": f"PGPASSWORD=inline{PLANTED} true"},
    {"run": f"false http://backup:url{PLANTED}@vault.invalid/?id=query{PLANTED}", "allow_failure": True},
    {"run": "bash dump.sh", "allow_failure": True},
    {"run": "sh dump.sh", "allow_failure": True, "tty": True},
    {"run": "cat", "name": f"log in with token=name{PLANTED}", "stdin": f"input{PLANTED}"},
    {"run": f"true sshpass -p named{PLANTED} scp", "name": "copy it off the node"},
]
# No masking recognises these. The ticket would quote them, so they are no steps of the upgrade.
UNRECOGNISED = [
    {"run": f"true mysqldump -pdash{PLANTED}; true mongodump --password space{PLANTED}"},
    {"run": f"true curl -u admin:user{PLANTED} -H 'X-Api-Key: header{PLANTED}' http://localhost/ping/path{PLANTED}"},
    {"run": f"true -psyntax{PLANTED} (", "allow_failure": True},
    {"run": f"sh -c 'kill -KILL $$' -pkilled{PLANTED} | cat"},
    {"service": "web", "run": f"true -pservice{PLANTED}", "tty": True},
]
IN_TASK = {"service": "web", "run": f"PGPASSWORD='two words{PLANTED}'; set -x; : -p\"$PGPASSWORD\""}
DRILL = {
    "version": 2,
    "stack": "compose.yaml",
    "lab": {"managers": 1},
    "carry": ["dump.sh", "secrets.env"],
    "external": {"secrets": ["by-hand"]},
    "data": {
        "volumes": ["uploads"],
        "seed": [{"service": "web", "run": "seq 1000 > /uploads/photo"}],
        "queries": [{"name": f"photo token=name{PLANTED}", "service": "web", "exec": "cat /uploads/photo"}],
    },
    "probes": [
        {"http": f"http://{{node}}:8080/?id=probe{PLANTED}"},
        {"service": "web", "exec": f"true redis-cli -a exec{PLANTED} ping"},
        {"service": "web", "exec": f"PGPASSWORD='probe {PLANTED}'; set -x; : \"$PGPASSWORD\""},
    ],
    "backup": [
        {"run": f"mkdir -p /srv/backup && tar -czf /srv/backup/uploads.tgz -C {UPLOADS} ."},
        *STEPS,
        *UNRECOGNISED,
        IN_TASK,
    ],
    "keep": ["/srv/backup"],
    "restore": [{"run": f"tar -xzpf /srv/backup/uploads.tgz -C {UPLOADS}"}],
    "disasters": ["volumes-lost"],
    "upgrade": {"before": STEPS},
}


def run_and_search(product, *arguments):
    """Run a command that must pass, and keep the passwords to its private log. Return the reports' texts by name."""
    directory = product.tmp_path
    for name, text in {"compose.yaml": STACK, "dump.sh": SCRIPT, "drill.yaml": yaml.safe_dump(DRILL)}.items():
        (directory / name).write_text(text, encoding="utf-8")
    (directory / "secrets.env").write_text(ENV_FILE, encoding="utf-8")
    reports = directory / "reports"
    process = product.swarmdrill(*arguments, str(directory / "drill.yaml"), f"--reports-dir={reports}", seconds=1200)
    print(process.stdout, process.stderr)
    assert process.returncode == 0
    files = [file for file in reports.rglob("*") if file.is_file()]
    texts = {str(file.relative_to(reports)): file.read_text(errors="replace") for file in files}
    texts["terminal"] = process.stdout + process.stderr
    assert [name for name, text in texts.items() if PLANTED in text] == []
    for content in (ENV_FILE, SCRIPT):
        assert [name for name, text in texts.items() if sha256(content.encode()).hexdigest()[:12] in text] == []
    assert any(ERROR in text for name, text in texts.items() if name.startswith("transcript"))
    (log_name,) = {*re.findall(r"\S*/private/steps-\S+\.log", texts["terminal"])}
    log = Path(log_name)
    assert f"three{PLANTED}" in log.read_text(encoding="utf-8")
    assert f"named{PLANTED}" in log.read_text(encoding="utf-8")
    assert log.stat().st_mode & 0o077 == 0
    return texts


def test_certify_quotes_no_password(product):
    texts = run_and_search(product, "certify")
    (result,) = json.loads(texts["certificate.json"])["disasters"]
    assert (result["only_in_state"], result["tested_state"]) == (["secret/by-hand"], False)
    assert "secret/by-hand" in texts["terminal"]
    assert ERROR in texts["observations.json"]


def test_upgrade_quotes_no_password(product):
    texts = run_and_search(product, "upgrade", "--from=26.1.5", f"--to={NEWER_ENGINE}", "--drill")
    assert "PGPASSWORD=[redacted] true" in texts["upgrade.md"]
    assert "PGPASSWORD" not in texts["upgrade.json"] + texts["upgrade.html"]
