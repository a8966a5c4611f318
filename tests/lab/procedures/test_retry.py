"""At the prompt of `certify --pause=failed`, a fix is tried in the same lab, and no attempt helps a later one."""

import json
import os
import pty
import select
import subprocess
import sys
from contextlib import contextmanager, suppress

import pytest

from product.checkout import PROVIDER
from product.host_programs import save_sleep_image
from swarmdrill._internal.request.stacks.substitutes import STAND_IN_IMAGE

pytestmark = pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines")

PROMPT = "(Enter finishes):"
SILENCE_SECONDS = 600
COMPOSE = """
version: "3.8"
services:
  web:
    image: nginx
    volumes: ["uploads:/uploads"]
    stop_grace_period: 1s
    deploy: {placement: {constraints: [node.role==worker]}}
volumes: {uploads: {}}
"""
DRILL = """
version: 1
stack: compose.yaml
lab: {managers: 1, workers: 1, network: isolated}
carry: [backup.sh, restore.sh]
data:
  volumes: [uploads]
  seed: [{service: web, run: date > /uploads/photo}]
  traffic: [{service: web, run: date > /uploads/$(date +%s), pause: 5s}]
prepare: [{run: mkdir /srv/backup, on: worker1}]
backup: [{run: sh -e backup.sh, on: worker1}]
keep: [/srv/backup]
restore: [{run: sh -ex restore.sh worker, on: worker1}, {run: sh -ex restore.sh manager}]
disasters: [volumes-lost]
"""
BACKUP = "tar -cf /srv/backup/uploads.tar -C /var/lib/docker/volumes/app_uploads/_data .\n"
UNPACK = "tar -xf /srv/backup/uploads.tar -C /var/lib/docker/volumes/app_uploads/_data\n"
MESSY_RESTORE = f"""
touch /tmp/staged
setsid sleep 774 &
docker volume create staged
if [ "$1" = worker ]; then
    {UNPACK}
    mv /srv/backup/uploads.tar /tmp/staged
else
    echo x | docker config create staged -
    docker service update --detach --replicas=0 --env-add=STAGED=1 app_web
fi
"""
# It also fails if anything of an earlier attempt is left on either node.
GOOD_RESTORE = f"""
test ! -e /tmp/staged
test ! -e /var/lib/docker/volumes/app_uploads/_data/photo
test -z "$(pgrep -fx 'sleep 774'; docker volume ls -qf name=staged)"
touch /tmp/staged
if [ "$1" = worker ]; then
    {UNPACK}
else
    test -z "$(docker config ls -qf name=staged)"
    docker service update --detach --force app_web
fi
"""


class Terminal:
    def __init__(self, descriptor, process):
        self.descriptor, self.process = descriptor, process

    def read(self):
        """Return the output up to the next prompt, or to the end."""
        output = b""
        with suppress(OSError):  # the command has closed the terminal
            while PROMPT.encode() not in output and select.select([self.descriptor], [], [], SILENCE_SECONDS)[0]:
                output += os.read(self.descriptor, 65536)
        print(output.decode(), flush=True)
        return output.decode()

    def choose(self, key):
        os.write(self.descriptor, f"{key}\n".encode())
        return self.read()


@contextmanager
def paused_drill(directory):
    ours, theirs = pty.openpty()
    command = [sys.executable, "-m", "swarmdrill", "certify", "--pause=failed", "--lang=en"]
    command += [str(directory / "drill.yaml"), f"--reports-dir={directory}/reports"]
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTEST_")}
    with subprocess.Popen(
        command, stdin=theirs, stdout=theirs, stderr=theirs, env=environment | {"TERM": "dumb"}
    ) as process:
        os.close(theirs)
        terminal = Terminal(ours, process)
        try:
            yield terminal
        finally:
            process.terminate()
            terminal.read()
            os.close(ours)


@pytest.mark.nightly
def test_retries_start_clean_and_change_neither_certificate_nor_exit_code(tmp_path):
    files = {"compose.yaml": COMPOSE, "drill.yaml": DRILL, "backup.sh": BACKUP, "restore.sh": MESSY_RESTORE}
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    with paused_drill(tmp_path) as terminal:
        assert "ssh -F" in terminal.read()

        (tmp_path / "drill.yaml").write_text(f"{DRILL}restor: []")
        assert "did you mean restore?" in terminal.choose("r")
        (tmp_path / "drill.yaml").write_text(DRILL.replace("managers: 1", "managers: 3"))
        assert "needs a new lab" in terminal.choose("s")
        (tmp_path / "drill.yaml").write_text(DRILL)

        (tmp_path / "restore.sh").write_text(GOOD_RESTORE)
        assert "The retry passed" in terminal.choose("r")

        (tmp_path / "backup.sh").write_text(f"{BACKUP}sync\n")
        assert "Start again instead" in terminal.choose("r")
        assert "The retry passed" in terminal.choose("s")

        (tmp_path / "restore.sh").write_text("true")
        assert "data-empty" in terminal.choose("r")

        assert "First attempt: ✗" in terminal.choose("f")
        assert terminal.process.wait() == 1
    certificate = json.loads((tmp_path / "reports" / "certificate.json").read_bytes())
    assert "objects-extra" in {each["id"] for each in certificate["reasons"]}


@pytest.mark.nightly
def test_users_own_nginx_does_not_replace_the_probes_image(tmp_path):
    save_sleep_image(tmp_path / "nginx.tar", "nginx:latest", ["sh"])
    (tmp_path / "compose.yaml").write_text("services: {web: {image: nginx, stop_grace_period: 1s}}")
    drill = {"version": 1, "stack": "compose.yaml", "images": ["nginx.tar"], "disasters": ["stack-removed"]}
    drill |= {"lab": {"managers": 1, "network": "isolated"}, "backup": [{"run": "false"}], "restore": [{"run": "true"}]}
    (tmp_path / "drill.yaml").write_text(json.dumps(drill))
    with paused_drill(tmp_path) as terminal:
        assert "step-failed" in terminal.read()

        stopped = "systemctl stop docker.socket docker && cd /var/lib/docker && {} && systemctl start docker"
        drill["backup"] = [
            {"service": "web", "run": "! command -v nginx"},
            {"run": f"docker run --rm {STAND_IN_IMAGE} nginx -v"},
            {"run": stopped.format("tar -cf /root/swarm.tar swarm")},
        ]
        drill["restore"] = [{"run": stopped.format("rm -r swarm && tar -xf /root/swarm.tar")}]
        (tmp_path / "drill.yaml").write_text(json.dumps(drill))
        assert "The retry passed" in terminal.choose("s")
