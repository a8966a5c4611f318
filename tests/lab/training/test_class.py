"""A class as it is held: on a bare Debian without any network, from a bundle, by the trainees' logins."""

import shlex
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from fresh import bare
from fresh.machine import ROOT, Machine, start_command
from product.running import Product, wait_until
from swarmdrill.host.host import this_host
from swarmdrill.training.challenge import read

SECONDS = 900
Shell = Callable[[str], "subprocess.CompletedProcess[str]"]
SSH = "ssh -oStrictHostKeyChecking=no -oLogLevel=ERROR"


@pytest.fixture
def bundle(product: Product, tmp_path: Path) -> Iterator[Path]:
    made = product.swarmdrill("bundle", str(tmp_path / "bundle"), seconds=SECONDS)
    assert made.returncode == 0, made.stdout + made.stderr
    yield tmp_path / "bundle"
    (tmp_path / "bundle").unlink()


@pytest.fixture
def there(bundle: Path) -> Iterator[Shell]:
    """Runs a line on a computer that has Python, the bundle, and no interface but loopback."""
    host, command = this_host(), start_command(bare.ensure())
    command.insert(command.index("run") + 1, "--network=none")
    machine = Machine(host.call(*command), {})

    def run(line: str) -> "subprocess.CompletedProcess[str]":
        words = machine.command(ROOT, f"exec 2>&1; PATH=/root/swarmdrill-env/bin:$PATH; {line}", ROOT.home)
        ended = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=SECONDS)
        print(f"$ {line}\n{ended.stdout}", flush=True)
        return ended

    try:
        host.docker("cp", str(bundle), f"{machine.id}:/root/bundle", timeout=SECONDS)
        yield run
    finally:
        host.docker("rm", "--force", "--volumes", machine.id, timeout=SECONDS)


@pytest.mark.nightly
def test_a_class_needs_no_network(there: Shell) -> None:
    def says(line: str, status: int = 0) -> str:
        ended = there(line)
        assert ended.returncode == status, ended.stdout
        return ended.stdout

    assert says("tail -n +2 /proc/net/route; command -v docker || command -v vagrant || echo bare") == "bare\n"
    says("python3 bundle")
    assert "nothing to set up" in says("swarmdrill setup --bundle=bundle")
    recorded = says("swarmdrill demo --replay list").split()[0]
    says(f"swarmdrill demo --replay {recorded} --auto 0 > /dev/null")

    says("swarmdrill challenge try half-done-upgrade")  # the one that needs packages

    says("swarmdrill class up --labs=2 --memory=400")
    says("setsid swarmdrill class serve > logins 2>&1 &")
    wait_until(lambda: there("grep -q Ctrl-C logins").returncode == 0, "logins")
    first, second = (line.replace("ssh", SSH, 1) for line in says("head -2 logins").splitlines())
    assert all(" 127.0.0.1:" in line for line in says("ss -Hltn").splitlines())

    # The neighbour cannot be reached, and a machine gets no more than its memory.
    address = says(f"{second} ssh manager1 docker info -f '{{{{.Swarm.NodeAddr}}}}'").strip()
    knock = f"\"ssh manager2 timeout 3 bash -c ': < /dev/tcp/{address}/2377'\""
    says(f"{second} {knock}")
    says(f"{first} {knock}", 124)
    assert "status 137" in says(f"{second} 'ssh manager3 dd if=/dev/zero of=/dev/null bs=600M count=1; echo status $?'")

    says("swarmdrill class start missing-manager")
    says(f"{first} challenge check", 1)
    says(f"{first} challenge hint")
    (deed,) = read("missing-manager").solve
    says(f"printf '%s\\nexit\\n' {shlex.quote(deed.run)} | {first} -tt ssh {deed.on}")
    says(f"{second} challenge solve")
    for login in (first, second):
        wait_until(lambda login=login: there(f"{login} challenge check").returncode == 0, "a mended swarm")
    board = [line.split() for line in says("swarmdrill class board").splitlines()]
    assert (board[1][1], board[1][3], board[2][1], board[3][2]) == ("solved", "?", "shown", "1/2")

    says(f"swarmdrill down && {second} down")
    assert [name.split("-")[1] for name in says("docker ps --format '{{.Names}}'").split()] == ["trainee01"] * 3

    # The class ends while one trainee boots a lab and the other has a shell.
    says(
        f"{second} challenge start missing-manager > /dev/null 2>&1 & {first} ssh manager1 sleep 999 > /dev/null 2>&1 &"
    )
    wait_until(lambda: there("docker ps | grep -q trainee02").returncode == 0, "a machine")
    says("swarmdrill class down")
    assert "trainee01,missing-manager" in says("cat reports/class-*.csv")
    wait_until(lambda: not says("ss -Hltn"), "end of the logins")
    assert not says("docker ps -aq; docker volume ls -q; docker network ls -qf label=swarmdrill.lab")
    assert not says("find .swarmdrill /tmp -name '*trainee*'; grep -ls SWARMDRILL_SEAT= /proc/[0-9]*/environ || :")
