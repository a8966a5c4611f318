"""A drill on an unusual host: Docker starts late, IPv6 is off, and paths have spaces, quotes and non-ASCII letters.

Nothing is faked: the host is a set of namespaces with its own dockerd, network and /run.
"""

import os
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from product.checkout import ROOT
from swarmdrill._internal.host.host import this_host
from swarmdrill._internal.lab.machines.build.releases import find_release
from swarmdrill._internal.lab.machines.containers import image

ENGINE = "26.1.5"
DOCKER_DELAY_SECONDS = 8
ODD_NAME = "a \"state\" of 'é', 100 %, " + 40 * "long "
# $1 is the engine's directory, $2 a node image, $3 the unusual directory, and the rest the command to run. dockerd is
# paused for some seconds to look like one that is still starting: its process exists, but nothing listens. Setup has to
# wait for it. The test of if_inet6 then checks that no interface has an IPv6 address.
HOST_SCRIPT = f"""
set -eu
engine=$1 image=$2 odd=$3; shift 3
mount -t tmpfs tmpfs /run
mount --bind "$engine" /var/lib/docker
ip link set lo up
for each in all default lo; do echo 1 > /proc/sys/net/ipv6/conf/$each/disable_ipv6; done
# Use separate cgroups, because other tests look for leftovers in those of the host's engine.
dockerd --cgroup-parent=/swarmdrill-odd > "$engine.log" 2>&1 & dockerd=$!
until [ "$(cat /proc/$dockerd/comm)" = dockerd ]; do :; done
kill -STOP $dockerd
{{ sleep {DOCKER_DELAY_SECONDS}; kill -CONT $dockerd; }} &
trap 'kill $dockerd; wait $dockerd || :; find /sys/fs/cgroup -maxdepth 2 -name swarmdrill-odd -delete' EXIT
PYTHONPATH=harness {shlex.quote(sys.executable)} -m swarmdrill._internal.host.setup
[ ! -e /proc/net/if_inet6 ] || [ ! -s /proc/net/if_inet6 ]
docker load --quiet --input "$image"
export TMPDIR="$odd/tmp" SWARMDRILL_STATE_DIR="$odd/state"
"$@"
"""
DRILL_SCRIPT = """
swarmdrill up
swarmdrill status
swarmdrill ssh manager1 -- hostname
swarmdrill down
swarmdrill scenarios -k full_flow -q --reports-dir="$TMPDIR/../reports"
"""


def run_on_odd_host(tmp_path: Path, *command: str) -> subprocess.CompletedProcess[str]:
    """Run `command` in new namespaces that `HOST_SCRIPT` has set up, with the state directory below `ODD_NAME`."""
    odd_directory = tmp_path / ODD_NAME
    for path in (tmp_path / "engine", odd_directory / "tmp"):
        path.mkdir(parents=True)
    image_archive = tmp_path / "node.tar"
    tag = image.ensure_image(find_release(ENGINE), this_host())
    subprocess.run(["docker", "save", "--output", image_archive, tag], check=True)
    unshare = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc", "--net"]
    variables = {k: v for k, v in os.environ.items() if not k.startswith("SWARMDRILL_") and k != "DOCKER_HOST"}
    variables["PATH"] = f"{Path(sys.executable).parent}{os.pathsep}{variables['PATH']}"
    script_arguments = [str(tmp_path / "engine"), str(image_archive), str(odd_directory), *command]
    try:
        return subprocess.run(
            [*unshare, "sh", "-c", HOST_SCRIPT, "sh", *script_arguments],
            cwd=ROOT,
            env=variables,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=400,
        )
    finally:
        shutil.rmtree(tmp_path / "engine", ignore_errors=True)


@pytest.mark.nightly
@pytest.mark.skipif(os.geteuid() != 0, reason="namespaces with an engine of their own need root")
def test_drill_passes_on_an_odd_host(tmp_path: Path) -> None:
    process = run_on_odd_host(tmp_path, "sh", "-euc", DRILL_SCRIPT)
    assert process.returncode == 0, process.stdout
    assert "✓ wait for the Docker Engine to answer" in process.stdout
    assert "manager1 reports leader" in process.stdout
    assert "1 passed" in process.stdout
    assert list((tmp_path / ODD_NAME / "reports" / "results").glob("*.json"))
    # Only pytest's own directory may remain, in which it keeps its last sessions.
    assert {path.name for path in (tmp_path / ODD_NAME / "tmp").iterdir()} <= {"pytest-of-root"}
