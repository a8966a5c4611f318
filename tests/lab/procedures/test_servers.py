"""A drill's scripts can use the lab's registry, SFTP and S3 servers, whose names resolve within the isolated lab."""

import json

import pytest

from product.checkout import PROVIDER
from swarmdrill._internal.base.errors import ExitStatus

pytestmark = [pytest.mark.nightly, pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines")]
IMAGE = "registry.lab.test:5000/web:1"
SERVERS = {
    "registry": {"host": "registry.lab.test:5000"},
    "sftp": {"host": "vault.lab.test", "directories": ["/srv/off site"]},
    "s3": {"endpoint": "http://vault.lab.test:9000", "buckets": ["nightly"]},
}
# Uses the S3 and SFTP servers from a node and from a container, then looks up a name that the lab must block.
USE_THE_SERVERS = """set -eux
s3() { curl -fsS --aws-sigv4 aws:amz:us-east-1:s3 -H x-amz-content-sha256:UNSIGNED-PAYLOAD "$@"; }
s3 -u $AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY $AWS_ENDPOINT_URL/ | grep nightly
s3 -u $AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY -T /etc/passwd $AWS_ENDPOINT_URL/nightly/file
s3 -u $AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY http://nightly.vault.lab.test:9000/file | cmp - /etc/passwd
s3 -u other:keys $AWS_ENDPOINT_URL/nightly/file | cmp - /etc/passwd
curl -fsS $AWS_ENDPOINT_URL/nightly/file 2>&1 | grep 403
docker network create own
docker run --rm --network own nginx curl -fsS $AWS_ENDPOINT_URL/healthz
echo 'put /etc/passwd file' | sftp -b - backup@vault.lab.test
ssh vault.lab.test cat file | cmp - /etc/passwd
getent hosts unlisted.lab.test || true
"""


def certify(product, **overrides):
    """Certify a drill that restores a lost registry over SSH. `overrides` replace the drill's top-level keys.

    Return the exit status, and the disaster's result from the certificate.
    """
    document = {
        "version": 1,
        "stack": "stack.yml",
        "lab": {"managers": 1, "network": "isolated"},
        "servers": SERVERS,
        "provision": [{"run": f"docker tag nginx {IMAGE} && docker push {IMAGE} && docker rmi {IMAGE}"}],
        "backup": [{"run": "rsync -a /var/lib/registry 'vault.lab.test:/srv/off site/'", "on": "client"}],
        "restore": [{"run": "scp -r 'vault.lab.test:/srv/off site/registry' /var/lib/", "on": "client"}],
        "disasters": ["registry-lost"],
        **overrides,
    }
    (product.tmp_path / "stack.yml").write_text(json.dumps({"services": {"web": {"image": IMAGE}}}))
    file = product.tmp_path / "drill.yaml"
    file.write_text(json.dumps(document))
    process = product.swarmdrill("certify", str(file), f"--reports-dir={product.tmp_path / 'reports'}", seconds=900)
    print(process.stdout, process.stderr)
    certificate = json.loads((product.tmp_path / "reports" / "certificate.json").read_text())
    return process.returncode, certificate["disasters"][0]


def test_a_lost_registry_is_restored_over_ssh(product):
    restart = {"run": "systemctl restart swarmdrill-registry", "on": "client"}
    status, result = certify(product, prepare=[restart, {"run": USE_THE_SERVERS}])
    assert status == ExitStatus.GOOD
    assert [(row["name"], row["status"]) for row in result["coverage"]] == [(IMAGE, "restored")]
    assert [each for each in result["remarks"] if "blocked" in each] == [
        "blocked: unlisted.lab.test (dns) from manager1"
    ]


def test_servers_that_crash_or_hang_make_the_verdict_unknown(product):
    # SIGKILL crashes the SFTP server, and SIGSTOP makes the S3 server hang. The servers run on the client machine.
    faults = "systemctl kill -s KILL swarmdrill-sftp; systemctl kill -s STOP swarmdrill-s3"
    steps = [{"run": faults, "on": "client"}, {"run": "ssh vault.lab.test true"}]
    status, result = certify(product, prepare=steps)
    assert status == ExitStatus.LAB_BROKE
    causes = set(result["unknown_causes"])
    assert "The lab's sftp server crashed (signal KILL)" in causes
    assert "The lab's s3 server does not answer" in causes
