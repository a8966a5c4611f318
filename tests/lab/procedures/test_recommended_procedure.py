"""The procedure from `init` on a real lab, installed with the manual's commands and started by its unit.

The test builds one drill from `init`'s output. Besides the real backup and restore, the drill has extra shell steps
that check how the scripts (backup.sh and restore.sh) handle mistakes and crashes.

`swarmdrill certify` runs a drill: it prepares the lab, backs up twice, causes a disaster, restores, and writes the
result to certificate.json. The constants below are the stack and the shell scripts of the drill's steps.
"""

import json
import re
import subprocess

import pytest
import yaml

from product.checkout import BIN, PROVIDER, ROOT
from swarmdrill._internal.base.documents.yaml_file import read_yaml

pytestmark = [pytest.mark.nightly, pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines")]
# Each service is hard to bring back after Docker stops: Swarm may not restart `db`, each replica of `shard` must return
# to the node with its volume, and `slow` has a restart delay that the scripts do not wait for.
STACK = """\
services:
  db:
    image: nginx
    volumes: ["rows:/rows", "/srv/uploads:/uploads"]
    deploy: {restart_policy: {condition: on-failure}}
  shard:
    image: nginx
    volumes: ["shard:/data"]
    deploy: {replicas: 2, placement: {max_replicas_per_node: 1}}
  slow:
    image: nginx
    volumes: ["queue:/data"]
    deploy: {restart_policy: {delay: 60s}}
volumes: {rows: {}, queue: {}, shard: {name: "shard-{{.Task.Slot}}"}}
"""
START_THE_UNIT = """
systemctl start swarm-backup; status=$?
journalctl -u swarm-backup -n 12 --no-pager
exit $status
"""
# The start of every check below. `started` prints an id that changes whenever Docker starts on manager1.
# `refuses TEXT COMMAND...` checks that the command fails, prints TEXT and does not restart Docker on manager1.
CHECK_PRELUDE = """
set -eo pipefail; cd /opt/swarm/swarm-backup
started() { ssh manager1 systemctl show docker -p InvocationID; }
refuses() {
    before=$(started)
    if "${@:2}" > /tmp/said 2>&1; then exit 1; fi
    tail -n 3 /tmp/said; grep -q "$1" /tmp/said; [ "$(started)" = "$before" ]
}
"""
# The backup must refuse while a container has data in an anonymous volume, which a restore could not bring back.
REFUSE_ANONYMOUS_VOLUME = """
        trap 'ssh worker1 docker rm -fv scratch' EXIT
        ssh worker1 'docker run -d --name scratch -v /cache nginx && docker exec scratch touch /cache/file'
        refuses scratch:/cache ./backup.sh
    """
# `saver` needs 20 s to stop, twice what Docker waits, and logs each start and save. `deaf` ignores its stop signal.
# The unit `dependant` stops with Docker.
STOP_GRACEFULLY = r"""
        trap 'ssh manager1 docker service rm saver deaf' EXIT
        create() {
            ssh manager1 docker service create -q --no-resolve-image --name $1 --stop-grace-period $2 \
                --constraint node.hostname==worker1 --mount src=$1,dst=/d --stop-signal TERM --entrypoint sh \
                nginx -c "${3@Q}"
        }
        create saver 2m 'echo start >> /d/log; trap "sleep 20; echo save >> /d/log; exit" TERM; sleep 9999 & wait'
        create deaf 2s 'sleep 9999'
        printf '[Unit]\nRequires=docker.service\n[Service]\nExecStart=sleep infinity\n' |
            ssh worker1 'cat > /run/systemd/system/dependant.service; systemctl start dependant'
        if ./backup.sh 2>&1 | tee /tmp/said; then exit 1; fi
        grep -qF 'A task with data was killed: deaf.' /tmp/said
        [ "$(ssh worker1 cat /var/lib/docker/volumes/saver/_data/log | xargs)" = 'start save start' ]
        ssh manager1 docker service inspect saver | jq -e '.[0].PreviousSpec == null'
        ssh worker1 systemctl is-active dependant
    """
# Each service takes 3 s to stop, and records when it began and ended. The first is on another node than the others.
STOP_CLIENTS_FIRST = r"""
        trap 'ssh manager1 docker service rm jobs uploads store; sed -i "/^STOP_LAST+=/d" backup.conf' EXIT
        create() {
            script='trap "date +%s%N; sleep 3; date +%s%N; exit" TERM; sleep 9999 & wait'
            ssh manager1 docker service create -q --no-resolve-image --name $1 --constraint node.hostname==$2 $3 \
                --stop-signal TERM --entrypoint sh nginx -c "${script@Q}"
        }
        follow() { ssh -n $2 "docker logs -f \$(docker ps -qf label=com.docker.swarm.service.name=$1)" > /tmp/$1.log; }
        create jobs manager1 & create uploads worker1 --mount=src=uploads,dst=/d &
        create store worker1 --mount=src=store,dst=/d; wait
        echo 'STOP_LAST+=(store)' >> backup.conf
        follow jobs manager1 & follow uploads worker1 & follow store worker1 &
        ./backup.sh; wait
        cat /tmp/{jobs,uploads,store}.log | tee /tmp/times
        [ "$(wc -l < /tmp/times)" = 6 ]; sort -nc /tmp/times
    """
# Each service is updated once. After the backup, Swarm or the printed command must return it to its first version.
KEEP_ROLLBACK_VERSIONS = r"""
        declare -A kinds=(
            [plain]='' [unpinned]=--mount=src=unpinned,dst=/d
            [onfailure]=--restart-condition=on-failure [attempts]=--restart-max-attempts=3
        )
        trap 'ssh manager1 docker service rm ${!kinds[*]}' EXIT
        for name in ${!kinds[*]}; do
            ssh -n manager1 "docker service create -q --no-resolve-image --name $name -e RELEASE=1 ${kinds[$name]} nginx
                docker service update -q --env-add RELEASE=2 $name" &
        done
        wait
        ./backup.sh 2>&1 | tee /tmp/said
        cd /var/lib/swarm-backup/rollback-versions
        [[ -e unpinned.json && ! -e plain.json && ! -e attempts.json ]]
        for name in ${!kinds[*]}; do
            if [[ -e $name.json ]]; then
                ssh manager1 "cat > $name.json; $(grep "curl .*@$name.json" /tmp/said)" < $name.json
            else
                ssh manager1 docker service rollback --detach $name
            fi
            ssh manager1 docker service inspect $name |
                jq -e '.[0].Spec.TaskTemplate.ContainerSpec.Env == ["RELEASE=1"]'
        done
    """
# Kills a backup halfway, and checks the two ways in which the procedure recovers.
#
# The deadline:
# 1. Copy the scripts to `hasty`, and lower that copy's downtime limit from 15 min to 40 s.
#    Make that copy see moby#34864 once on manager2: no overlay networks after the unlock.
# 2. Start its backup, and kill it once Docker has stopped.
# 3. Wait until `docker node ls` works: when the limit expires, Docker must be started and unlocked without the backup.
#    The nodes must also become active again, manager2 must be restarted, and every manager must have its networks.
#
# `backup.sh --resume`, which returns each task to the node that the killed backup recorded in the file `$plan`:
# 4. Give the tasks 20 s to start. `shards` then prints "TASK NODE" for both replicas of `shard`.
# 5. Exchange the two replicas' names in that output, and write the result to the plan, so that both seem misplaced.
#    A line of the plan is "TASK NODE RESTART_CONDITION RESTART_DELAY", hence the suffix "any 0".
# 6. Resume. The replicas must now run where the changed plan says.
RECOVER_FROM_KILLED_BACKUP = """
        cp -r . /opt/swarm/hasty; sed -i s/=15min/=40s/ ../hasty/backup.conf
        sed -i '/^await_gossip() {$/a [[ $HOSTNAME != manager2 ]] || ! mkdir /run/planted || return 1' ../hasty/node.sh
        setsid ../hasty/backup.sh & backup=$!
        until [ "$(ssh manager1 systemctl is-active docker)" = inactive ]; do kill -0 $backup; sleep 1; done
        kill -KILL -- -$backup
        until ssh manager1 docker node ls 2> /dev/null; do sleep 3; done
        while ssh manager1 docker node ls | grep Pause; do sleep 3; done
        for node in manager{1,2,3}; do
            while ssh $node systemctl is-active --quiet swarm-backup-deadline; do sleep 3; done
            ssh $node "grep -qsE ':1F0A 0+:0000 0A ' /proc/net/tcp{,6}"
        done
        ssh manager2 journalctl -u swarm-backup-deadline | grep 'its Docker is restarted'
        plan=/var/lib/swarm-backup/pending/tasks
        shards() {
            ssh manager1 "docker service ps app_shard -f desired-state=running --format '{{.Name}} {{.Node}}'" | sort
        }
        sleep 20
        swapped=$(shards | sed 's/shard.1/shard.X/; s/shard.2/shard.1/; s/shard.X/shard.2/' | sort)
        echo "$swapped"; [ "$(wc -w <<< "$swapped")" = 4 ]
        sed -i /shard/d $plan; sed 's/$/ any 0/' <<< "$swapped" >> $plan
        ./backup.sh --resume
        [ "$(shards)" = "$swapped" ]
    """
# Changes the newest snapshot's tags so that it seems to come from another swarm. The restore must then refuse.
REFUSE_FOREIGN_BACKUP = """
        set -a; . ./backup.conf; set +a
        tags=$(restic snapshots --json | jq -r 'last.tags | join(",")')
        trap 'restic tag --set "$tags" latest' EXIT
        restic tag --set swarm-backup,other latest
        refuses replace-other-swarm ./restore.sh --yes
    """
# Shell scripts by step name. Each must exit with 0. They run once, before the first backup or before the restore.
BACKUP_CHECKS = {
    "refuse to lose an anonymous volume": REFUSE_ANONYMOUS_VOLUME,
    "wait for a slow task, report a killed one, and restart a unit": STOP_GRACEFULLY,
    "stop clients before their servers": STOP_CLIENTS_FIRST,
    "back up updated services, and roll them back": KEEP_ROLLBACK_VERSIONS,
    "start and unlock Docker after the deadline, and move swapped replicas": RECOVER_FROM_KILLED_BACKUP,
}
RESTORE_CHECKS = {
    "refuse without a confirmation": "refuses 'Nothing was changed' ./restore.sh <<< no",
    "name an anonymous volume first": REFUSE_ANONYMOUS_VOLUME.replace("./backup.sh", "./restore.sh <<< no"),
    "refuse a backup of another swarm": REFUSE_FOREIGN_BACKUP,
}


def client_step(name, script, **step_keys):
    """Return a drill.yaml step that runs `script` on the lab's client machine, which is outside the swarm."""
    return {"name": name, "run": script, "on": "client", "timeout": "10m", **step_keys}


def run_once_steps(scripts):
    """Return steps that run only in the first of the drill's two backups, or in its restore.

    A failure does not stop the drill, so that it still reaches a verdict. The test checks each step's status instead.
    """
    skip_if_run_before = '[ ! -e "/run/{name}" ] || exit 0; touch "/run/{name}"'
    steps = []
    for name, script in scripts.items():
        full_script = skip_if_run_before.format(name=name) + CHECK_PRELUDE + script
        steps.append(client_step(name, full_script, allow_failure=True))
    return steps


def test_the_installed_unit_makes_a_backup_that_restores(product):
    # The manual's first two shell blocks install the procedure and restore a backup.
    manual = (ROOT / "docs/maintenance-backup.md").read_text()
    install_commands, restore_commands, *_ = re.findall(r"(?s)```sh\n(.*?)```", manual)
    (product.tmp_path / "compose.yaml").write_text(STACK)
    subprocess.run([BIN / "swarmdrill", "init"], cwd=product.tmp_path, check=True)
    drill_file = product.tmp_path / "drill.yaml"
    reports = product.tmp_path / "reports"
    settings = product.tmp_path / "swarm-backup/backup.conf"
    # Add worker1 to the list of nodes in backup.conf.
    settings.write_text(settings.read_text().replace("manager3)", "manager3 worker1)"))

    # Keep the drill that `init` wrote, but replace these sections.
    drill = read_yaml(drill_file).data | {
        "lab": {"network": "isolated", "workers": 1, "autolock": True},
        "data": {"volumes": ["rows", "queue"], "binds": ["/srv/uploads"], "exclude": ["shard"]},
        "disasters": ["volumes-lost"],
        "prepare": [client_step("install", f"set -e\n{install_commands}")],
        "backup": [*run_once_steps(BACKUP_CHECKS), client_step("start the unit", START_THE_UNIT)],
        # restore.sh asks the operator to type "restore" as a confirmation.
        "restore": [*run_once_steps(RESTORE_CHECKS), client_step("restore", restore_commands, stdin="restore\n")],
    }
    drill_file.write_text(yaml.safe_dump(drill))

    options = ("--strict", f"--reports-dir={reports}")
    process = product.swarmdrill("certify", str(drill_file), *options, seconds=2400)
    print(process.stdout, process.stderr)

    (disaster_result,) = json.loads((reports / "certificate.json").read_bytes())["disasters"]
    failed_steps = [each["name"] for each in disaster_result["steps"] if each["status"] != 0]
    assert failed_steps == []
    assert process.returncode == 0
    restored_stores = {each["name"] for each in disaster_result["coverage"] if each["status"] == "restored"}
    assert restored_stores >= {"app_rows", "app_queue", "/srv/uploads"}
