"""Run HEAD's container route on a machine with only Docker, git and make.

The steps are in steps.sh. Logs go to reports/docker-only.
"""

import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from fresh.machine import REPOSITORY, ROOT, USER, FreshMachine, start_command
from nightly.ci_job.runner import build_debian_image, run

STEPS = (
    "setup",
    "quickstart",
    "good_procedure",
    "broken_procedure",
    "verify",
    "upgrade",
    "ctrl_c",
    "kept_lab",
    "ownership",
    "clean",
)
STEP_SECONDS = 2400
LOGS = REPOSITORY / "reports" / "docker-only"
_MACHINE_IMAGE = "swarmdrill-ci-job/docker-only"
_INSTALL = (
    "apt-get update -qq && DEBIAN_FRONTEND=noninteractive apt-get install -qq --no-install-recommends "
    "ca-certificates docker-buildx docker-cli docker.io git make"
)
# The user's ids differ from those of the image's account.
_PREPARE = f"""set -e
useradd --create-home --uid 1234 --groups docker {USER.name}
setsid dockerd > /var/log/docker.log 2>&1 < /dev/null &
until docker version; do sleep 1; done
"""


@contextmanager
def start_machine() -> Iterator[FreshMachine]:
    """Start the machine, with a clone of HEAD and a Debian image that stands in for Docker Hub's."""
    with tempfile.TemporaryDirectory() as scratch:
        debian = build_debian_image(Path(scratch))
        run("git", "clone", "--quiet", "--bare", "--depth=1", REPOSITORY.as_uri(), Path(scratch, ".git"))
        repository = subprocess.check_output(["tar", "-C", scratch, "-c", ".git"])
    run("docker", "build", "--quiet", f"--tag={_MACHINE_IMAGE}", "-", input=f"FROM {debian}\nRUN {_INSTALL}\n")
    machine = FreshMachine(run(*start_command(_MACHINE_IMAGE)), {})
    try:
        machine.do(ROOT, _PREPARE)
        machine.give_repository(USER, repository)
        with subprocess.Popen(["docker", "save", debian], stdout=subprocess.PIPE) as saved:
            run(*machine.command(ROOT, f"docker load && docker tag {debian} local/debian:13"), stdin=saved.stdout)
        yield machine
    finally:
        run("docker", "rm", "--force", "--volumes", machine.id)


def run_steps(machine: FreshMachine) -> bool:
    """Run the steps until one fails, and return whether all passed."""
    LOGS.mkdir(parents=True, exist_ok=True)
    for step in STEPS:
        started, log = time.monotonic(), LOGS / f"{step}.log"
        log.unlink(missing_ok=True)
        script = f"tools/nightly/docker_only/steps.sh {step}"
        status = machine.run(USER, script, log, timeout=STEP_SECONDS, directory=USER.directory)
        print(f"{'✓' if status == 0 else '✗'} {step} ({time.monotonic() - started:.0f} s): {log}", flush=True)
        if status != 0:
            return False
    return True
