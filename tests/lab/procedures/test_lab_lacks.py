"""A missing program or server of the lab gives exit 2, with the line to add. A procedure's own fault gives exit 1.

The names below .test exist nowhere, and their lookups end at the lab's own firewall.
"""

import subprocess
from typing import Any

import pytest
import yaml

from product.checkout import PROVIDER
from product.running import Product
from swarmdrill._internal.lab.machines.node_programs import NODE_PROGRAMS

pytestmark = [pytest.mark.nightly, pytest.mark.skipif(PROVIDER != "docker", reason="needs the containers' firewall")]
STACK = "services: {web: {image: nginx, volumes: ['uploads:/uploads']}}\nvolumes: {uploads: {}}\n"
UPLOADS = "/var/lib/docker/volumes/app_uploads/_data"
SAVE, LOAD = f"tar -C {UPLOADS} -cf /srv/backup/uploads.tar .", f"tar -C {UPLOADS} -xf /srv/backup/uploads.tar"
SERVER = "`servers: {sftp: {host: vault.lab.test, user: ops, directories: [/srv/copies]}}`"
PING = "curl -fsS http://ping.lab.test/start || true"


def run(product: Product, *command: str, exit_code: int, **keys: Any) -> str:
    """Run a command whose last word ends with the path of a drill that has these keys, and return what it prints."""
    drill = {
        "version": 2,
        "stack": "stack.yml",
        "lab": {"managers": 1},
        "data": {"volumes": ["uploads"], "seed": [{"service": "web", "run": "echo hello > /uploads/hello"}]},
        "backup": [{"run": SAVE}],
        "keep": ["/srv/backup/"],
        "restore": [{"run": LOAD}],
        "disasters": ["volumes-lost"],
    }
    file = product.tmp_path / "drill.yaml"
    file.write_text(yaml.safe_dump(drill | keys), encoding="utf-8")
    file.with_name("stack.yml").write_text(STACK, encoding="utf-8")
    reports = f"--reports-dir={product.tmp_path / 'reports'}"
    process = product.swarmdrill(*command[:-1], f"{command[-1]}{file}", reports, seconds=1500)
    output = process.stdout + process.stderr
    print(output)
    assert process.returncode == exit_code, output
    return " ".join(output.split())


def test_blocked_upload_that_prints_only_to_a_log(product: Product) -> None:
    upload = f"exec >> /var/log/backup.log 2>&1; {SAVE} && scp /srv/backup/uploads.tar ops@vault.lab.test:/srv/copies/"
    has_programs = f"for name in {' '.join(sorted(NODE_PROGRAMS))}; do type -P $name > /dev/null || exit 1; done"
    output = run(product, "certify", "", exit_code=2, backup=[{"run": upload}], prepare=[{"run": has_programs}])
    assert "tried to reach vault.lab.test" in output
    assert SERVER in output


def test_program_that_a_fault_drill_never_had(product: Product) -> None:
    backup = f"tar -C {UPLOADS} -c . | xz | cat > /srv/backup/uploads.tar"  # it exits 0
    output = run(product, "certify", "--fault=killed", "", exit_code=2, backup=[{"run": backup}])
    assert "needs xz, which manager1 does not have. Add `lab: {packages: [xz-utils]}`" in output


def test_program_that_the_disaster_destroyed(product: Product) -> None:
    keys = {
        "prepare": [{"run": "ln -s /usr/bin/true /usr/local/bin/rebuild"}],
        "restore": [{"run": "rebuild"}],
        "copied_off": True,
        "disasters": ["everything-lost"],
    }
    assert "rebuild: command not found" in run(product, "certify", "", exit_code=1, **keys)


def test_cancelled_restore_is_not_excused_by_a_blocked_ping(product: Product) -> None:
    notice = "docker service update --detach --image nginx app_web > /dev/null"  # Docker reaches no registry
    restore = f'{PING}; {notice}; read -r -p "Sure? " reply; [ "$reply" = YES ] || exit 1; {LOAD}'
    backup = f"echo 'warning: the configuration is old'; {SAVE}"
    output = run(product, "certify", "", exit_code=1, backup=[{"run": backup}], restore=[{"run": restore}])
    summary = output[output.rindex("✗") :]
    assert r'`stdin: "YES\n"`' in summary
    assert "could not be accessed" not in summary
    assert "configuration is old" not in summary


def test_blocked_download_of_a_real_backup(product: Product) -> None:
    copy = product.tmp_path / "copy"
    archive = copy / "manager1" / "uploads.tar"
    archive.parent.mkdir(parents=True)
    subprocess.run(["tar", "-cf", archive, "-C", product.tmp_path, "--no-recursion", "."], check=True)
    restore = [{"run": f"scp ops@vault.lab.test:/srv/copies/ /root && {LOAD}"}]
    assert SERVER in run(product, "verify", str(copy), "--max-age=any", "--drill=", exit_code=2, restore=restore)


def test_login_that_the_labs_server_refuses_in_an_upgrade(product: Product) -> None:
    keys = {
        "servers": {"sftp": {"host": "vault.lab.test", "directories": ["/srv/copies"]}},
        "upgrade": {"packages": "docker.io", "steps": [{"run": "scp /etc/hostname ops@vault.lab.test:/srv/copies"}]},
    }
    output = run(product, "upgrade", "--from=26.1.5", "--to=28.5.2", "--drill=", exit_code=2, **keys)
    assert "set `user: ops` under servers.sftp" in output
