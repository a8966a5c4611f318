"""Drills on three remote hosts, each with its own sshd and engine, under host failures. The last test cleans up.

SLOW, PULLED_OUT and FULL name the hosts after the fault that each gets in the three-fault test: a CPU limit, a lost
network and a full disk. Otherwise they are ordinary hosts.

`fleet.run_script` runs a script on one host and returns its output. `fleet.hosts_option` returns the `--hosts` option
for the named hosts, or for all. The controller is the swarmdrill process on this machine.
"""

import re
import signal
from collections.abc import Iterator
from contextlib import contextmanager
from zipfile import ZipFile

import pytest

from fresh.fleet import Fleet, prepared_fleet
from fresh.hosts import FULL, PULLED_OUT, SCENARIOS, SLOW, SLOW_CPUS
from fresh.machine import LABEL
from product.running import Product, Run, wait_until
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.host.host import this_host
from swarmdrill._internal.reports.results.records import StoredRun, read_run

pytestmark = [pytest.mark.nightly, pytest.mark.xdist_group("hosts")]

# A shell expression for the ids of a host's pytest workers.
# `pytho[n]` keeps the pattern from matching the command line that contains it.
WORKER_PIDS = "$(grep -lsa 'swarmdrill-host/venv/bin/pytho[n]' /proc/[0-9]*/cmdline | cut -d/ -f3)"
REPORTS = "swarmdrill-host/reports"
# A script that prints what a run has left on a host: Docker objects, processes, reports, labs and temporary files.
LIST_LEFTOVERS = f"""
docker ps -aq; docker volume ls -q; docker network ls -qf type=custom; echo {WORKER_PIDS}
find {REPORTS} swarmdrill-host/.swarmdrill/labs -mindepth 1 -type d ! -name lost+found 2>/dev/null
find /tmp -name 'swarmdrill-run*'
"""
FILL_DISK = f"cat /dev/zero > {REPORTS}/full || true"
MANAGERS_PER_LAB = 3
SHORT_SCENARIOS = ("certificate-lifetime", "leader-is-demoted")


@pytest.fixture(scope="module")
def fleet() -> Iterator[Fleet]:
    with prepared_fleet() as prepared:
        yield prepared


def start_drill(product: Product, hosts_option: str, *scenarios: str) -> Run:
    """Start `swarmdrill scenarios` on the scenarios with its own reports directory, and return the run."""
    reports = f"--reports-dir={product.tmp_path}/reports{len(product.runs)}"
    return product.start("scenarios", hosts_option, reports, *(f"--scenario={each}" for each in scenarios))


def assert_each_passed_once(run: Run, *scenarios: str) -> StoredRun:
    """Wait for the run, assert that exactly these scenarios ran and passed, and return its stored results."""
    assert run.process.wait(timeout=900) == ExitStatus.GOOD, run.text()
    (stored,) = map(read_run, run.reports.glob("results/*.json"))
    statuses = sorted((each.name, each.status) for each in stored.scenarios)
    assert statuses == [(name, "passed") for name in sorted(scenarios)]
    assert len(list(run.reports.glob("allure-results/*-result.json"))) == len(scenarios)
    return stored


def wait_for_a_machine(run: Run, fleet: Fleet, name: str) -> None:
    run.wait_until(lambda: bool(fleet.run_script(name, "docker ps -qf name=manager")), f"machine on {name}")


def wait_for_cleanup(fleet: Fleet, name: str) -> None:
    """Wait until the host has no leftovers. A timeout shows those that remain."""

    def list_leftovers() -> str:
        return fleet.run_script(name, LIST_LEFTOVERS)

    wait_until(lambda: not list_leftovers(), f"cleanup on {name}", list_leftovers)


@contextmanager
def temporarily(fleet: Fleet, name: str, do: str, undo: str) -> Iterator[None]:
    """Run the command `do` on host `name` before the block, and the command `undo` after it."""
    fleet.run_script(name, do)
    try:
        yield
    finally:
        fleet.run_script(name, undo)


@contextmanager
def small_disk(fleet: Fleet) -> Iterator[None]:
    """Mount a 200 MB loop device on the reports directory of host FULL, creating missing device nodes."""
    create_loop_device = 'device=$(losetup -f | cut -d" " -f1); [ -e $device ] || mknod $device b 7 ${device#/dev/loop}'
    create_loop_control = "[ -e /dev/loop-control ] || mknod /dev/loop-control c 10 237"
    mount = f"mkdir -p {REPORTS} && truncate -s 200M disk && mkfs.ext4 -qF disk && mount -o loop disk {REPORTS}"
    with temporarily(
        fleet, FULL, f"{create_loop_control}; {create_loop_device}; {mount}", f"umount --lazy {REPORTS}; rm disk"
    ):
        yield


def test_setup_transfers_the_image_only_once(product: Product, fleet: Fleet) -> None:
    local_images = set(this_host().docker("images", "-q").split())
    for name in fleet.machines:
        # Each host has some images, and all of them are copies of this host's.
        remote_images = set(fleet.run_script(name, "docker images -q").split())
        assert remote_images
        assert remote_images <= local_images
    second_setup = product.swarmdrill("hosts", "setup", fleet.hosts_option())
    # A second setup transfers and installs nothing.
    assert second_setup.returncode == 0, second_setup.stdout + second_setup.stderr
    assert re.findall("bring|install", second_setup.stdout) == [], second_setup.stdout + second_setup.stderr
    assert product.swarmdrill("hosts", "doctor", fleet.hosts_option()).stdout.count(": ready") == 3


def test_unusable_host_gives_a_one_line_error(product: Product, fleet: Fleet) -> None:
    def assert_refused(expected: str, *, ssh_options: str = "") -> None:
        run = start_drill(product, fleet.hosts_option(FULL, ssh=ssh_options), *SHORT_SCENARIOS)
        assert run.wait() in (ExitStatus.BAD_REQUEST, ExitStatus.LAB_BROKE), run.text()
        assert re.match(f"swarmdrill: .*host {FULL}.*{expected}", run.text().splitlines()[-1]), run.text()
        assert not fleet.run_script(FULL, LIST_LEFTOVERS)

    assert_refused("Connection refused", ssh_options="-p 1")
    assert_refused("Permission denied", ssh_options="-l nobody")
    assert_refused("Host key verification failed", ssh_options="-oUserKnownHostsFile=/dev/null")
    cd_to_package = "cd swarmdrill-host/venv/lib/*/site-packages/swarmdrill"
    with temporarily(fleet, FULL, f"{cd_to_package}; echo > other.py", f"{cd_to_package}; rm other.py"):
        assert_refused("does not have this version of swarmdrill")
    with small_disk(fleet):
        fleet.run_script(FULL, FILL_DISK)
        assert_refused("free some space")


def test_killed_controller_leaves_nothing_and_does_not_affect_another_run(product: Product, fleet: Fleet) -> None:
    killed_run = start_drill(product, fleet.hosts_option(FULL), "full-flow")
    surviving_run = start_drill(product, fleet.hosts_option(FULL), "remove-and-rejoin")

    def count_managers() -> int:
        return len(fleet.run_script(FULL, "docker ps -qf name=manager").split())

    surviving_run.wait_until(lambda: count_managers() == 2 * MANAGERS_PER_LAB, "two labs")
    assert "another run is using" in product.swarmdrill("hosts", "clean", fleet.hosts_option(FULL)).stderr
    killed_run.process.send_signal(signal.SIGKILL)
    assert_each_passed_once(surviving_run, "remove-and-rejoin")
    wait_for_cleanup(fleet, FULL)


def test_cancelled_run_cleans_up_and_prints_no_traceback(product: Product, fleet: Fleet) -> None:
    run = start_drill(product, fleet.hosts_option(SLOW, FULL), *SHORT_SCENARIOS)
    wait_for_a_machine(run, fleet, FULL)
    run.process.terminate()
    assert run.wait() == ExitStatus.INTERRUPTED, run.text()
    assert "Traceback" not in run.text(), run.text()
    for name in (SLOW, FULL):
        wait_for_cleanup(fleet, name)


def test_engine_logs_of_a_broken_lab_are_exported(product: Product, fleet: Fleet) -> None:
    reports = f"--reports-dir={product.tmp_path}/reports0"
    run = product.start("scenarios", fleet.hosts_option(FULL), reports, "--scenario=full-flow", "--export=failed", "-v")
    run.wait_until(lambda: "as stack test" in run.text(), "a stack")
    fleet.run_script(FULL, "docker kill $(docker ps -qf name=manager3)")
    assert run.wait() == ExitStatus.LAB_BROKE, run.text()
    (file,) = run.reports.glob("export/**/*.zip")
    with ZipFile(file) as archive:
        texts = {name: archive.read(name) for name in archive.namelist()}
    for machine in ("manager1", "manager2"):
        assert re.search(rf"{machine}: engine log.*\n.*level=", texts["01-full-flow/transcript.txt"].decode())
    assert not any(b"SWMTKN-1-" in text for text in texts.values()), "join tokens must be redacted"
    wait_for_cleanup(fleet, FULL)


def test_hung_host_is_dropped_and_its_work_rescheduled(product: Product, fleet: Fleet) -> None:
    run = start_drill(product, fleet.hosts_option(SLOW, FULL), *SHORT_SCENARIOS)
    wait_for_a_machine(run, fleet, FULL)
    with temporarily(fleet, FULL, f"kill -STOP {WORKER_PIDS} || true", f"kill -CONT {WORKER_PIDS} || true"):
        assert_each_passed_once(run, *SHORT_SCENARIOS)
    assert f"host {FULL} was lost" in run.text()
    wait_for_cleanup(fleet, FULL)


def test_drill_survives_a_slow_host_a_lost_network_and_a_full_disk(product: Product, fleet: Fleet) -> None:
    """The disconnected host gets no notice that the run is over. It cleans up when its lease expires."""
    docker = this_host().docker
    scenarios = SCENARIOS[:5]
    hosts_network = LABEL.replace("=", "-")
    disconnected_container = fleet.machines[PULLED_OUT].id  # each host is a container
    docker("update", f"--cpus={SLOW_CPUS}", fleet.machines[SLOW].id)
    # This module prints a host's capacity as JSON.
    readiness = fleet.run_script(
        SLOW, "cd swarmdrill-host; venv/bin/python -m swarmdrill._internal.pytestplugin.xdist.ready {}"
    )
    assert '"clusters": 2,' in readiness, "the capacity is five labs per core"
    with small_disk(fleet):
        run = start_drill(product, fleet.hosts_option(), *scenarios)
        wait_for_a_machine(run, fleet, FULL)
        fleet.run_script(FULL, FILL_DISK)
        wait_for_a_machine(run, fleet, PULLED_OUT)
        docker("network", "disconnect", hosts_network, disconnected_container)
        try:
            assert_each_passed_once(run, *scenarios)
            for name in fleet.machines:
                wait_for_cleanup(fleet, name)
        finally:
            docker("network", "connect", hosts_network, disconnected_container)
    assert f"host {PULLED_OUT} was lost" in run.text()
    assert f"host {FULL} cannot continue" in run.text()


def test_clean_removes_only_its_own_resources(product: Product, fleet: Fleet) -> None:
    foreign_volume = fleet.run_script(
        FULL, "docker volume inspect -f '{{.Mountpoint}}' $(docker volume create swarmdrill-theirs)"
    )
    fleet.run_script(FULL, "touch swarmdrill-host/swarmdrill-0.whl")  # as after an interrupted setup
    cleaned = product.swarmdrill("hosts", "clean", fleet.hosts_option())
    assert cleaned.returncode == 0, cleaned.stdout + cleaned.stderr
    fleet.run_script(FULL, f"test -d {foreign_volume}")
    # Each home directory is empty, and no engine has a swarmdrill image.
    for name in fleet.machines:
        assert not fleet.run_script(name, "ls; grep -ls swarmdrill /var/lib/docker/image/*/repositories.json || true")
