"""A node that SwarmKit leaves down after a restart counts neither against a procedure nor against a Docker version."""

import json

import pytest
import yaml

from product.checkout import NEWER_ENGINE, PROVIDER, ROOT
from swarmdrill._internal.base.documents.yaml_file import read_yaml

pytestmark = [
    pytest.mark.nightly,
    pytest.mark.skipif(PROVIDER != "docker", reason="virtual machines restart Docker too slowly to meet the race"),
]
EXAMPLES = ROOT / "examples" / "procedures"
RACE = "reconnected just as its heartbeat expired"
# A session expires 13.5 to 16.5 s after its first heartbeat. So restart a follower, stop it at once, and let it
# register after 13 s. Meanwhile, delay the leader's Raft commits by 3 s. The expiry is random, so an attempt can miss.
PLANT_RACE = r"""
[ ! -e /tmp/planted ] || exit 0
until ssh manager1 docker node ls | grep Leader; do sleep 1; done
nodes() { ssh manager1 "docker node ls --format '{{.Hostname}} {{.ManagerStatus}}'"; }
named() { nodes | awk "/$1/ && \$1 != \"$SPARED\" { print \$1; exit }"; }
now() { date +%s%3N; }
after() { while [ "$(now)" -lt "$1" ]; do sleep 0.02; done; }
last_registration() { ssh "$leader" "grep 'successfully registered' /var/log/docker.log | tail -n 1" | cut -d'"' -f2; }
stop='systemctl stop docker.socket docker' start='systemctl reset-failed docker; systemctl start docker'
stall='OUTPUT -p tcp --dport 2377 -j DROP'
for attempt in $(seq 30); do
    leader=$(named Leader) node=$(named Reachable)
    ssh "$node" "$stop"
    earlier=$(last_registration) started=$(now)
    ssh "$node" "$start"
    until [ "$(last_registration)" != "$earlier" ]; do sleep 0.1; done
    registered=$(date -d "$(last_registration)" +%s%3N)
    ssh "$node" "$stop"
    { after $((registered + 12600)); ssh "$leader" "iptables -I $stall; sleep 2.9; iptables -D $stall"; } &
    after $((started + 13200))
    ssh "$node" "$start"
    wait
    sleep 8
    state=$(ssh "$leader" "docker node inspect -f '{{.Status.State}}' $node")
    echo "attempt $attempt: $node is $state"
    if [ "$state" = down ]; then exec touch /tmp/planted; fi
done
exit 1
"""
PLANT_STEP = {"name": "plant the race", "run": PLANT_RACE, "on": "client", "timeout": 1200}
# A later election would end the race's effect, so plant it after the last of the three managers.
PLANT_AFTER_LAST_NODE = PLANT_STEP | {"run": "echo >> /tmp/turns; [ $(wc -l < /tmp/turns) = 3 ] || exit 0" + PLANT_RACE}
# The built-in procedure has no steps. So apt waits on the first node, while the client plants the race on another.
WAIT_IN_APT = "touch /tmp/installing; until [ -e /tmp/go-on ]; do sleep 1; done"
PLANT_DURING_APT = f"""
until [ -n "$SPARED" ]; do
    sleep 1
    for node in $MANAGERS; do ssh $node test ! -e /tmp/installing || SPARED=$(ssh $node hostname); done
done
({PLANT_RACE})
for node in $MANAGERS; do ssh $node touch /tmp/go-on; done
"""
# The second backup removes the rule, so that the drill can finish.
CUT_OFF_ONCE = """
rule='OUTPUT -p tcp --dport 2377 -j REJECT --reject-with tcp-reset'
iptables -D $rule || iptables -I $rule
"""
GOOD_DRILL = read_yaml(EXAMPLES / "document" / "drill.yaml").data | {"stack": str(EXAMPLES / "stack" / "compose.yaml")}


def write_drill(product, **keys):
    path = product.tmp_path / "drill.yaml"
    path.write_text(yaml.safe_dump(GOOD_DRILL | {"disasters": ["stack-removed"], **keys}))
    return path


def certify_with_last_backup_step(product, step, **keys):
    drill = write_drill(product, backup=[*GOOD_DRILL["backup"], step], **keys)
    return product.swarmdrill("certify", str(drill), f"--reports-dir={product.tmp_path}/reports", seconds=1800)


def upgrade(product, *more_options, **keys):
    """Return the exit code and the outcome of a rehearsal."""
    drill, reports = write_drill(product, **keys), product.tmp_path / "reports"
    options = ("--from=26.1.5", f"--to={NEWER_ENGINE}", f"--drill={drill}", f"--reports-dir={reports}")
    process = product.swarmdrill("upgrade", *options, *more_options, seconds=1800)
    print(process.stdout, process.stderr)
    return process.returncode, json.loads((reports / "upgrade.json").read_bytes())


def test_built_in_upgrade_restarts_a_falsely_down_node(product):
    (product.tmp_path / "plant.sh").write_text(PLANT_DURING_APT)
    prepare = [
        {"run": f"""echo 'DPkg::Post-Invoke {{"{WAIT_IN_APT}";}};' > /etc/apt/apt.conf.d/planted""", "on": "managers"},
        {"run": "systemd-run --setenv=MANAGERS bash /opt/procedure/plant.sh", "on": "client"},
    ]
    # apt gets 300 s, and the 30 attempts can take 1,000.
    status, outcome = upgrade(product, "--timeout-scale=4", prepare=prepare, carry=["plant.sh"])
    assert status == 0
    (line,) = outcome["docker"]
    assert f"{RACE} and stayed down, so swarmdrill restarted its Docker" in line


def test_upgrade_blames_docker_for_a_falsely_down_node(product):
    status, outcome = upgrade(product, upgrade={"after": [PLANT_AFTER_LAST_NODE]})
    assert status == 3
    assert RACE in " ".join(outcome["reasons"])


def test_certify_blames_docker_for_a_falsely_down_node(product):
    process = certify_with_last_backup_step(product, PLANT_STEP)
    print(process.stdout, process.stderr)
    assert process.returncode == 3
    assert RACE in " ".join(process.stdout.split())


def test_certify_blames_the_procedure_for_a_node_that_it_cut_off(product):
    step = {"run": CUT_OFF_ONCE, "on": "workers"}
    process = certify_with_last_backup_step(product, step, lab={"managers": 1, "workers": 1, "network": "isolated"})
    print(process.stdout, process.stderr)
    assert process.returncode == 1
    assert "worker1 is down" in " ".join(process.stdout.split())
    assert RACE not in " ".join(process.stdout.split())
