"""A lab node has the tools for procedures and only its lab's SSH key, and cannot touch the host's clock or disk."""

import json
import os
import shlex
import shutil
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from product.booted import booted_node
from product.checkout import PROVIDER
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.programs import ClientFailed, check_output
from swarmdrill._internal.base.waiting import Answer, Done, NotYet, wait_until
from swarmdrill._internal.host.host import this_host
from swarmdrill._internal.judge.engine_log import EXTERNAL_SIGNAL_LINE, KILLED_BY_DRILL_LINE, STARTUP_LINE
from swarmdrill._internal.lab.machines.build import box, releases
from swarmdrill._internal.lab.machines.containers import image, privilege_probe, provider as containers
from swarmdrill._internal.lab.servers.names import wait_until_engine_sees_names
from swarmdrill._internal.lab.swarm.machine import CAT_ENGINE_LOGS, ENGINE_LOG, Machine
from swarmdrill._internal.lab.swarm.replies import EngineSilent
from swarmdrill._internal.observe.health import COUNT_RESTARTS_AWK

CAP_SYS_TIME = 25
MEGABYTE = 1 << 20
DISK_BYTES = 1_000_000_000
# The amount written beyond a node's disk size. It is small, so that a failing test cannot fill the host's disk.
EXCESS_BYTES = 300 * MEGABYTE
containers_only = pytest.mark.skipif(PROVIDER != "docker", reason="virtual machines have clock and disk of their own")

# One command per tool, using it as a backup script would.
TOOL_COMMANDS = (
    "sudo -n true",
    "bash -c '[[ -n $BASH_VERSION ]]'",
    "tar --create /etc/hostname | gzip | gunzip | tar --list | grep -q etc/hostname",
    "tar --create --zstd /etc/hostname | zstd --decompress | tar --list | grep -q etc/hostname",
    # Run in sequence: two gpg processes that start together in a new home directory conflict.
    "echo secret | gpg --batch --passphrase x --pinentry-mode loopback --output /tmp/secret.gpg --symmetric &&"
    ' [ "$(gpg --batch --passphrase x --pinentry-mode loopback --decrypt /tmp/secret.gpg)" = secret ]',
    "docker version --format '{{json .}}' | jq --exit-status .Server.Version",
    "rsync --archive /etc/ssh/ /tmp/copied/ && cmp /etc/ssh/sshd_config /tmp/copied/sshd_config",
    "curl --silent --fail --unix-socket /var/run/docker.sock http://docker/version",
    "echo secret | openssl enc -aes-256-cbc -pbkdf2 -pass pass:x | openssl enc -d -aes-256-cbc -pbkdf2 -pass pass:x",
    "flock --nonblock /tmp/lock true",
    "sha256sum /etc/hostname | sha256sum --check",
    "python3 -c 'import json, ssl, sqlite3, tarfile, urllib.request'",
    "scp -q -o BatchMode=yes -V 2>&1 | grep -q . || ssh -V",
    "less --version && nano --version && vi --version && ping -c 1 127.0.0.1",
)


@pytest.fixture(scope="module")
def machine() -> Iterator[Machine]:
    """One node for all these tests. As a container, it gets a small disk that is quick to fill."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(containers, "DISK_BYTES", DISK_BYTES)
        with booted_node(PROVIDER) as booted:
            yield booted


@pytest.mark.xdist_group("one node")
def test_node_has_the_tools_and_only_its_labs_key(machine: Machine) -> None:
    """All checks share one test and its node, because booting one takes a while."""
    check_backup_tools_work(machine)
    check_only_the_labs_key_is_authorized(machine)
    check_engine_sees_a_new_name_after_the_wait(machine)
    check_harness_does_not_start_the_engine(machine)
    check_external_signal_counts_as_a_restart(machine)
    check_journal_shows_the_engine_log(machine)
    check_metrics_show_leadership(machine)
    if PROVIDER == "docker":
        check_clock_cannot_be_set(machine)


def check_backup_tools_work(machine: Machine) -> None:
    failed = [line for line in TOOL_COMMANDS if machine.run(f"set -o pipefail; {line}", check=False).exit_status]
    assert failed == []


def check_only_the_labs_key_is_authorized(machine: Machine) -> None:
    def key_data(public_key: str) -> str:
        _algorithm, data, *_comment = public_key.split()
        return data

    authorized_keys = machine.run("cat /root/.ssh/authorized_keys").stdout.splitlines()
    (identity_line,) = (line for line in machine.remote.ssh_config.read_text().splitlines() if "IdentityFile" in line)
    identity_file = identity_line.split('"')[1]  # IdentityFile "PATH"
    lab_public_key = Path(f"{identity_file}.pub").read_text(encoding="ascii")
    assert [key_data(key) for key in authorized_keys] == [key_data(lab_public_key)]


def check_engine_sees_a_new_name_after_the_wait(machine: Machine) -> None:
    machine.run("docker pull localhost:1/none", check=False)  # the engine now has /etc/hosts in its cache
    machine.run("echo 127.0.0.1 new.lab.test >> /etc/hosts")
    wait_until_engine_sees_names(machine)
    assert "dial tcp 127.0.0.1:1:" in machine.run("docker pull new.lab.test:1/none", check=False).stderr


def check_harness_does_not_start_the_engine(machine: Machine) -> None:
    """A request to Debian's docker.socket starts a stopped engine. Requests from the harness must not."""
    show_unit_states = "systemctl is-active docker.service docker.socket"
    machine.stop_docker()
    assert machine.run("docker version", check=False).exit_status != 0
    assert machine.run(show_unit_states, check=False).stdout.split() == ["inactive", "inactive"]
    # With only the socket unit active, the harness's request fails and leaves the service stopped.
    machine.run("systemctl start docker.socket")
    with pytest.raises(EngineSilent):
        machine.engine.docker("version")
    assert machine.run(show_unit_states, check=False).stdout.split() == ["inactive", "active"]
    # Control: the node's own client does start the engine through the socket.
    machine.run("docker version")
    assert machine.run(show_unit_states).stdout.split() == ["active", "active"]
    assert machine.engine.docker("version").or_raise()


def check_external_signal_counts_as_a_restart(machine: Machine) -> None:
    """Check that a SIGTERM from another process counts as an unexpected restart, and `systemctl restart` does not.

    The engine logs the same lines for both.
    """
    count_restarts = f"{CAT_ENGINE_LOGS} | awk '{COUNT_RESTARTS_AWK}'"
    machine.run("systemctl restart docker && systemctl stop docker.socket && systemctl start docker")
    assert int(machine.run(count_restarts).stdout) == 0
    machine.run("pkill -TERM -x dockerd; until systemctl is-active docker | grep -x inactive; do sleep 0.05; done")
    machine.run("docker version")  # starts the engine again, through its socket
    assert int(machine.run(count_restarts).stdout) == 1


def check_metrics_show_leadership(machine: Machine) -> None:
    """The monitor sends its requests only to an engine that may lead, so a leader must never be ruled out."""
    machine.run("docker swarm leave --force && systemctl restart docker")
    assert not machine.engine.may_lead()
    machine.run(f"docker swarm init --advertise-addr {machine.address}")
    assert machine.engine.may_lead()


def check_journal_shows_the_engine_log(machine: Machine) -> None:
    """The runbook reads the journal. It has each start of the engine once, and none of the harness's markers."""
    machine.run(f"echo '{KILLED_BY_DRILL_LINE}' >> {ENGINE_LOG}; echo end of the test >> {ENGINE_LOG}")
    machine.run("timeout 20 sh -c 'until journalctl -u docker | grep -q \"end of the test\"; do sleep 0.2; done'")
    journal = machine.run("journalctl -u docker").stdout
    start_count = machine.run(CAT_ENGINE_LOGS, check=False).stdout.count(STARTUP_LINE)
    assert start_count > 1
    assert journal.count(STARTUP_LINE) == start_count
    assert KILLED_BY_DRILL_LINE not in journal
    assert EXTERNAL_SIGNAL_LINE not in journal


def check_clock_cannot_be_set(machine: Machine) -> None:
    """A container shares the host's clock, so first confirm that systemd and this shell lack CAP_SYS_TIME."""
    for process in ("1", "self"):
        bounding_set = machine.run(f"sed -n 's/^CapBnd:\\t//p' /proc/{process}/status").stdout
        has_sys_time = int(bounding_set, 16) & (1 << CAP_SYS_TIME)
        assert not has_sys_time, "with CAP_SYS_TIME, the next lines would set the host's clock"
    clock_offset_before = time.time() - time.monotonic()
    for line in ("date --set '+1 hour'", "date --set @0", "python3 -c 'import time; time.clock_settime(0, 1)'"):
        result = machine.run(line, check=False)
        assert result.exit_status == 1, line
        assert "Operation not permitted" in result.stderr, line
    assert abs(time.time() - time.monotonic() - clock_offset_before) < 1, "the host's clock moved"


@containers_only
@pytest.mark.xdist_group("one node")
def test_full_node_disk_does_not_fill_the_host(machine: Machine) -> None:
    """Writes anywhere in the node stop at its disk size, and deleting them frees the space on the host."""
    root = Path(this_host().docker("info", "--format", "{{.DockerRootDir}}"))
    assert shutil.disk_usage(root).free > 4 * (DISK_BYTES + EXCESS_BYTES), f"{root} has no room for this test"
    usage_before = node_disk_usage()
    for path in ("/fill", "/var/lib/docker/fill", "/tmp/fill"):
        result = machine.run(f"head --bytes={DISK_BYTES + EXCESS_BYTES} /dev/zero > {shlex.quote(path)}", check=False)
        assert "No space left on device" in result.stderr, path
        used_bytes = node_disk_usage() - usage_before
        assert DISK_BYTES / 2 < used_bytes < DISK_BYTES + EXCESS_BYTES / 2, path
        machine.run(f"rm {path} && sync")
    assert node_disk_usage() - usage_before < EXCESS_BYTES / 2, "deleting the files should free the space on the host"
    # Docker normally bind-mounts these files from the host, which would bypass the limit.
    for path in ("/etc/hosts", "/etc/hostname", "/etc/resolv.conf"):
        assert machine.run(f"stat --file-system --format=%T {path}").stdout == "overlayfs\n"
    assert int(machine.run("df --output=size --block-size=1 / | tail -n 1").stdout) < DISK_BYTES


def node_disk_usage() -> int:
    """Return the bytes that this test's node uses on the host: its container's layer and its volume.

    The host's free space cannot be used for this, because other tests write at the same time.
    """
    host = this_host()
    container = host.docker("ps", "--quiet", f"--filter=name=swarmdrill-node-{os.getpid()}-.*manager1").strip()
    (inspected,) = json.loads(host.docker("inspect", "--size", container))
    volumes = [mount["Destination"] for mount in inspected["Mounts"]]
    run_options = (
        "run",
        "--rm",
        "--network=none",
        *privilege_probe.PROBE_LABEL_ARGS,
        f"--volumes-from={container}:ro",
        inspected["Image"],
    )
    sizes = host.docker(*run_options, "du", "--summarize", "--block-size=1", *volumes).splitlines()
    return int(inspected["SizeRw"]) + sum(int(line.split()[0]) for line in sizes)


@containers_only
def test_a_disk_is_mounted_by_one_container_at_a_time() -> None:
    """A replacement container waits until the old one has unmounted the disk, since two mounts would corrupt it."""
    host = this_host()
    tag = image.ensure_image(releases.find_release("26.1.5"), host)
    volume = f"swarmdrill-test-disk-{os.getpid()}"

    def start(command: str) -> str:
        privileges = privilege_probe.node_run_arguments(tag, host)
        mounted = f"--volume={volume}:{privilege_probe.DISK_MOUNT_POINT}"
        return host.docker("run", "--detach", "--init", *privileges, mounted, tag, "sh", "-c", command).strip()

    def poll_mounted(container: str) -> Answer[None]:
        try:
            host.docker("exec", container, "mountpoint", "/mnt/disk")
        except ClientFailed as problem:
            return NotYet(message("{problem}", problem=problem))
        return Done(None)

    mount_and_sleep = f"node-disk {privilege_probe.DISK_MOUNT_POINT} {privilege_probe.PROBE_DISK_BYTES}; exec sleep 600"
    first = start(mount_and_sleep)
    containers_to_remove = [first]
    try:
        wait_until(message("the first one has it"), lambda: poll_mounted(first), timeout=60)
        # The first container holds the disk's lock.
        with pytest.raises(ClientFailed):
            host.docker("exec", first, "flock", "--nonblock", f"{privilege_probe.DISK_MOUNT_POINT}/disk", "true")
        second = start(mount_and_sleep)
        containers_to_remove.append(second)
        containers_to_remove.remove(first)
        host.docker("rm", "--force", first)
        wait_until(message("the second one has it"), lambda: poll_mounted(second), timeout=60)
    finally:
        host.docker("rm", "--force", *containers_to_remove)
        host.docker("volume", "rm", volume)


@pytest.mark.skipif(PROVIDER != "libvirt", reason="only virtual machines are made of boxes")
def test_box_contains_no_credentials(tmp_path: Path) -> None:
    """The disk has no SSH key or password. A machine gets its lab's key at boot (take-key)."""
    built = box.ensure_box(releases.find_release("26.1.5"))
    disk = tmp_path / "disk.raw"
    check_output("qemu-img", "convert", "-O", "raw", str(built.part_path("box.img")), str(disk), timeout=300)
    assert "authorized_keys" not in check_output("debugfs", "-R", "ls -p /root/.ssh", str(disk))
    shadow = check_output("debugfs", "-R", "cat /etc/shadow", str(disk)).splitlines()
    password_fields = {line.split(":")[1] for line in shadow}
    assert password_fields <= {"*", "!", "!*"}, "no account may have a password"
