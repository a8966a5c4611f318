"""`upgrade --from-backup` restores backups of real swarms in a lab, and rehearses the upgrade on the copy.

Nodes without a backup are replaced by stand-ins: new nodes with the same role and labels.
"""

import json
import re
from base64 import b64decode, b64encode

import pytest

from product.checkout import PROVIDER
from swarmdrill._internal.base.errors import ExitStatus

pytestmark = [pytest.mark.nightly, pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines")]
PASSWORD = "planted-password"
PRELUDE = """set -e
# The reservation keeps tasks pending. Without their images they would fail in a loop, and the backups would differ.
create() { docker service create --detach --no-resolve-image --reserve-memory 9T --name "$@"; }
"""
# A locked swarm with the password in every place that could leak it, and with settings that the lab cannot provide.
CREATE_SHOP = f"""
docker network create --driver overlay back
printf {PASSWORD} | docker secret create password -
printf {PASSWORD} | docker config create settings -
docker node update --label-add disk=ssd worker1
create db --network back --secret password --user postgres --health-cmd pg_isready --constraint node.labels.disk==ssd \
    --mount src=data,dst=/data --mount type=bind,src=/mnt/archive,dst=/archive postgres:17 postgres -c x={PASSWORD}
create api --network back --config settings --env WORD={PASSWORD} --label auth={PASSWORD} --replicas 3 \
    --constraint node.hostname==manager3 --log-driver splunk --log-opt splunk-token={PASSWORD} shop/api
create migrate --mode replicated-job nginx true
docker swarm update --autolock
"""


def back_up(product, script, managers, *up_options):
    """Boot a lab with `up_options`, run `script` on manager1, and take cold backups of `managers`.

    Return the `--from-backup` options for those backups, and the script's output.
    """

    def ssh(node, line):
        process = product.swarmdrill("ssh", node, "--", line)
        assert process.returncode == 0, process.stderr
        return process.stdout

    try:
        up = product.start("up", f"--provider={PROVIDER}", *up_options)
        assert up.wait() == 0, up.text()
        output = ssh("manager1", PRELUDE + script + "\nsleep 5")
        stop = "sudo systemctl stop docker.socket docker"
        stops = [product.start("ssh", each, "--", stop) for each in sorted({"manager1", *managers})]
        assert {each.wait() for each in stops} == {0}
        for each in managers:
            packed = ssh(each, "sudo tar -czC /var/lib/docker swarm | base64")
            (product.tmp_path / f"{each}.tgz").write_bytes(b64decode(packed))
    finally:
        product.swarmdrill("down")
    return [f"--from-backup={product.tmp_path / each}.tgz" for each in managers], output


def rehearse_upgrade(product, expected_status, *options, secrets=()):
    """Run `upgrade` and return its report. Check the exit status, that backups are intact and no secret leaks."""
    reports = product.tmp_path / "reports"
    backups = {path: path.read_bytes() for path in product.tmp_path.glob("*.tgz")}
    process = product.swarmdrill("upgrade", *options, f"--reports-dir={reports}", seconds=1800)
    print(process.stdout, process.stderr)
    assert process.returncode == expected_status
    assert all(path.read_bytes() == content for path, content in backups.items())
    for secret in secrets:
        assert secret not in process.stdout + process.stderr
        assert [each for each in reports.rglob("*") if each.is_file() and secret.encode() in each.read_bytes()] == []
    report = json.loads((reports / "upgrade.json").read_bytes())
    calls = [call for step in report["steps"] for call in step["calls"]]
    # A new node could join the restored swarm and be promoted, and every network was checked.
    assert {call["problem"] for call in calls if call["name"] in ("join", "promote")} == {""}
    assert [each for each in report["not_checked"] if each["what"].startswith("network/")] == []
    return report


def test_locked_swarm_with_stand_in_nodes_is_a_go_and_leaks_no_secret(product, whole_checkout):
    backups, output = back_up(product, CREATE_SHOP, ("manager2", "manager3"), "--workers=1")
    key = re.search(r"SWMKEY-\S+", output)[0]
    key_file = product.tmp_path / "key"
    key_file.write_text(key)
    secrets = (key, PASSWORD, b64encode(PASSWORD.encode()).decode())
    report = rehearse_upgrade(
        product, ExitStatus.GOOD, *backups, "--to=28.5.2", f"--unlock-key-file={key_file}", secrets=secrets
    )
    # Each pair is a lab machine and the backed-up node that it represents. Restored managers come first.
    assert report["lab"]["nodes"] == "manager1=manager2, manager2=manager3, manager3=manager1, worker1=worker1"
    assert {("api", "1/1"), ("db", "1/1")} <= {(each["name"], each["after"]) for each in report["services"]}
    assert {"migrate did not run: it is a job", "the splunk log driver: api"} <= {*report["not_covered"]}


def test_a_fixed_ipv6_subnet_breaks_a_service_whose_image_is_missing(product, whole_checkout):
    script = """
    docker network create --driver overlay --subnet 10.66.0.0/24 --subnet fd00:66::/64 six
    create queue --network six --user rabbitmq rabbitmq:4 rabbitmq-server
    """
    backups, _ = back_up(product, script, ("manager1",), "--managers=1")
    report = rehearse_upgrade(product, ExitStatus.FAILED, *backups, "--to=28.5.2")
    assert {"check", "not-serving"} <= {*report["causes"]}
    assert any("queue" in each and "state New" in each for each in report["reasons"])
    assert {"name": "queue", "before": "1/1", "after": "0/1", "ok": False} in report["services"]


def test_forced_cluster_whose_machines_are_replaced_is_a_go(product, whole_checkout):
    """One backup of two managers is no quorum, so the restore has to force a new cluster."""
    script = "docker network create --driver overlay back; create web --network back --mode global nginx"
    backups, _ = back_up(product, script, ("manager2",), "--managers=2", "--even-managers", "--engine=20.10.24")
    report = rehearse_upgrade(product, ExitStatus.GOOD, *backups, "--to=26.1.5")
    # `exchanged` says why a step replaced its node instead of installing packages.
    assert all(step["exchanged"] for step in report["steps"])
    assert {"name": "web", "before": "2/2", "after": "2/2", "ok": True} in report["services"]
