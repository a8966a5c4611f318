"""The programs that bring a fault into a container, run on this host's engine. They see only the test's containers."""

import json
import os
import runpy
import signal
import subprocess
import sys
import time
import uuid
from importlib.resources import files
from pathlib import Path

import pytest

PROGRAMS = files("swarmdrill._internal.execution") / "on_machines"
HOST_PROGRAMS = [f"--volume={each}:{each}:ro" for each in ("/usr", "/bin", "/lib", "/lib64") if Path(each).exists()]
BACKUP = "trap 'touch /out/trapped; exit 7' TERM; tail -f /etc/hostname > /out/archive"
# A shell blocks signals while it starts a child. This one stays in that state.
BLOCKING_SHELL = (
    "exec env --block-signal=TERM bash -c 'env --default-signal tail -f /etc/hostname > /out/archive || exit 3'"
)
IS_ROOT_BESIDE_DOCKERD = os.geteuid() == 0 and Path("/run/docker").exists()
# Under .ci/run, they fail instead of skipping.
pytestmark = pytest.mark.skipif(
    not IS_ROOT_BESIDE_DOCKERD and not os.environ.get("CI_REQUIRE_SERVERS"), reason="needs root beside dockerd"
)


def docker(*arguments, **options):
    return subprocess.check_output(["docker", *arguments], text=True, timeout=120, **options).strip()


@pytest.fixture(scope="module")
def image():
    image = docker("import", "-", input="\0" * 1024)  # empty: each container mounts this host's programs
    yield image
    docker("rmi", image)


class Node:
    """A data root that lists only the containers made by `run`. Each has mounted `out` at /out."""

    def __init__(self, directory, image):
        self.root, self.out, self.image, self.ids = directory, directory / "out", image, []
        self.out.mkdir()
        (directory / "containers").mkdir()

    def run(self, line, *options):
        options = (*HOST_PROGRAMS, f"--volume={self.out}:/out", "--network=none", *options)
        self.ids.append(docker("run", "--detach", *options, self.image, "sh", "-c", line))
        directory = Path(docker("inspect", "--format={{.HostnamePath}}", self.ids[-1])).parent
        (self.root / "containers" / self.ids[-1]).symlink_to(directory)
        return self.ids[-1]

    def watch(self, **config):
        config = {"data_root": self.root, "services": [], "jobs": [], "probes": [], "peers": []} | config
        self.signaller = runpy.run_path(str(PROGRAMS / "signal-backup"))["Signaller"](config)
        self.signaller.freeze.__globals__["DOCKER_SOCKET"] = "/run/docker.sock"
        self.signaller.find_on_node = lambda _: []  # never signal a step of a lab on this host

    def wait_for(self, *names):
        deadline = time.monotonic() + 60
        while not all((self.out / each).exists() and (self.out / each).stat().st_size for each in names):
            assert time.monotonic() < deadline, names
            time.sleep(0.05)

    def signal(self, number):
        """Signal the backup once it writes. Return the signal of each program, and the writers that got none."""
        self.wait_for("archive")
        signalled, unreached = self.signaller.signal_backup(number, True, str(self.out / "archive"))
        return {each["name"]: each["signal"] for each in signalled}, {each["name"] for each in unreached}

    def share(self, action, path):
        subprocess.run([sys.executable, "-IS", str(PROGRAMS / "share-mounts"), action, self.root, path], check=True)


@pytest.fixture
def node(tmp_path, image):
    node = Node(tmp_path, image)
    yield node
    docker("rm", "--force", *node.ids)


def is_running(container):
    return json.loads(docker("inspect", "--format={{.State.Running}}", container))


@pytest.mark.parametrize("options", [[], ["--tty"]], ids=["plain", "terminal"])
@pytest.mark.parametrize(("number", "status"), [(signal.SIGTERM, 7), (signal.SIGKILL, 137)])
@pytest.mark.nightly
def test_signal_reaches_an_exec_and_spares_scheduler_health_check_and_probe(node, options, number, status):
    check, probe = (f"echo > /out/{each}; exec sleep 99" for each in ("check", "probe"))
    node.watch(probes=[["sh", "-c", probe]])
    container = node.run("exec sleep 99", f"--health-cmd={check}", "--health-interval=0.1s")
    docker("exec", "--detach", container, "sh", "-c", probe)
    node.wait_for("check", "probe")
    client = subprocess.Popen(["docker", "exec", *options, container, "sh", "-c", BACKUP])
    assert node.signal(number) == ({"sh": number, "tail": number}, set())
    assert client.wait(60) == status
    assert is_running(container)


@pytest.mark.parametrize(
    ("line", "options", "signals", "status"),
    [
        (BACKUP, [], {"sh": 15, "tail": 15}, 7),
        (BACKUP, ["--init"], {"sh": 15, "tail": 15}, 7),
        ("tail -f /etc/hostname > /out/archive || exit 3", [], {"tail": 15}, 3),
        (BLOCKING_SHELL, [], {"tail": 15}, 3),
        ("exec tail -f /etc/hostname > /out/archive", [], {"tail": 9}, 137),
    ],
    ids=["trap", "behind an init", "shell without a handler", "shell that is forking", "program without a handler"],
)
def test_sigterm_ends_a_new_container(node, line, options, signals, status):
    node.watch()
    container = node.run(line, *options)
    assert node.signal(signal.SIGTERM) == (signals, set())
    assert int(docker("wait", container)) == status


@pytest.mark.nightly
def test_new_container_of_the_application_is_spared_and_reported_if_it_writes_the_backup(node):
    name = f"application-{uuid.uuid4()}"
    node.watch(services=[name])
    container = node.run("exec tail -f /etc/hostname > /out/archive", f"--name={name}")
    assert node.signal(signal.SIGKILL) == ({}, {"tail"})
    assert is_running(container)


def can_write(container, path):
    return docker("exec", container, "sh", "-c", f"touch {path}/new && echo yes || true") == "yes"


@pytest.mark.nightly
def test_mount_reaches_running_containers_and_leaves_those_that_started_under_it(node):
    kept, cache = node.out / "kept", node.root / "cache"
    mounts = {"/same": kept, "/child": kept / "db", "/same/cache": cache}
    options = [*(f"--volume={source}:{target}" for target, source in mounts.items()), f"--volume={kept}:/view:ro"]
    views = ("/out/kept", "/same", "/child")
    early = node.run("exec sleep 999", *options)
    subprocess.run(["mount", "-o", "bind,ro", kept, kept], check=True)
    try:
        node.share("cover", kept)
        late = node.run("exec sleep 999", *options)
        for container in (early, late):
            assert not any(can_write(container, each) for each in views)
            assert all(can_write(container, each) for each in ("/out", "/same/cache"))
    finally:
        subprocess.run(["umount", "--lazy", kept], check=True)
    node.share("uncover", kept)
    for container in (early, late):
        assert all(can_write(container, each) for each in views)
        assert docker("exec", container, "ls", "/same/cache") == "new"
        assert not can_write(container, "/view")


@pytest.mark.nightly
def test_directory_that_was_replaced_is_mounted_again(node):
    container = node.run("exec sleep 99")
    node.out.rmdir()
    node.out.mkdir()
    node.share("uncover", node.out)
    assert can_write(container, "/out")
    assert (node.out / "new").exists()
