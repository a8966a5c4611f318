"""The steps that run on fresh machines, and their expected results."""

import shlex
from collections.abc import Mapping
from dataclasses import dataclass

from fresh.machine import PASSWORD, ROOT, USER, Account
from swarmdrill._internal.base.programs import HOST_TIMEOUT_SCALE

COUNT = "python3.15 .ci/count reports/junit"
# After `make clean`, only .venv and reports/ may remain.
LEFT = "python3.15 tools/fresh/left_behind.py"


@dataclass(frozen=True)
class Step:
    """A shell `script` to run in the clone of `account`, with a timeout of `seconds`.

    With `refusal`, it must fail and print that text, as setup does when the user has to act. `suite` names a JUnit
    file that the step writes, which is copied to this host. With `outside`, the script runs on this host and uses the
    machine's engine (`Machine.run_outside`).
    """

    account: Account
    title: str
    script: str
    seconds: float = 600
    refusal: str = ""
    suite: str = ""
    outside: bool = False


# Unusual paths for the other directories that a user can choose.
ELSEWHERE = "export TMPDIR='/var/tmp/Übung 2' SWARMDRILL_REPORTS_DIR='Übung 3'; mkdir -p \"$TMPDIR\"; "
# Without a terminal, sudo remembers the password only for the shell that gave it, so setup does not inherit it.
# The trap keeps that shell from replacing itself with its last command.
AUTHENTICATE = f"trap : EXIT && echo {PASSWORD} | sudo --stdin --prompt= --validate"

ROOT_SETUP = Step(ROOT, "make setup", "make setup")
ROOT_CHECKS = Step(ROOT, "make check", f"rm -rf reports/junit; make check && {COUNT}", 1800, suite="unit")
ROOT_PROGRAMS = Step(ROOT, "make programs", f"rm -rf reports/junit; make programs && {COUNT}")
ROOT_QUICKSTART = Step(ROOT, "make quickstart", "make quickstart", 900)

# The image has a Python and a Node.js for the other trials. Without their links, it is a bare Debian.
USER_WITHOUT_PYTHON = Step(
    USER,
    "without Python or Docker, make quickstart prints the commands",
    f"{AUTHENTICATE} && sudo rm /usr/local/bin/* && make quickstart",
    refusal="  container/install-runtimes\n  make quickstart\n",
)
USER_RUNTIMES = Step(
    USER,
    "container/install-runtimes installs Python and Node.js",
    f"/opt/runtimes/bin/python3 tools/fresh/terminal.py {PASSWORD} container/install-runtimes && node --version",
    600 * HOST_TIMEOUT_SCALE,
)
USER_WITHOUT_TERMINAL = Step(
    USER,
    "without a terminal, make setup prints one command",
    "make setup",
    refusal="&& sudo usermod -aG docker user && sudo chown user /var/run/docker.sock",
)
# `make test` runs every unit test in the same sandbox. One file shows that setup installs what the sandbox needs.
USER_SANDBOX = Step(
    USER,
    "the unit test sandbox works",
    ".venv/bin/python tests/isolated.py tests/unit/host/test_acceleration.py -q --junitxml=reports/junit/sandbox.xml",
    suite="sandbox",
)
USER_ELSEWHERE = Step(USER, "swarmdrill doctor in another directory", 'cd && "$OLDPWD/.venv/bin/swarmdrill" doctor')
# Nodes are built from the mirror in apt's sources, which have two forms.
# A dry run tests one form, and the quick start the other.
SOURCES = f"{AUTHENTICATE} && sudo python3.15 tools/fresh/source_lists.py"
DRY_RUN = """\
import platform
from swarmdrill._internal.lab.machines.build import sandbox, sources
suite, (mirror,) = platform.freedesktop_os_release()["VERSION_CODENAME"], sources.configured_debian_mirror()
sandbox.run(["mmdebstrap", "--mode=unshare", "--simulate", "--variant=essential", suite, "/dev/null", mirror])"""
USER_ADDRESSES = Step(
    USER,
    "mmdebstrap accepts a mirror address from apt's sources, also after newgrp",
    f"{SOURCES} addresses /etc/apt && sudo --preserve-env apt-get update --quiet && "
    "{ command -v newgrp || sudo --preserve-env apt-get install --yes --quiet login; } && "
    f"export DRY_RUN={shlex.quote(DRY_RUN)} && echo '.venv/bin/python -c \"$DRY_RUN\"' | newgrp docker",
)
USER_MIRROR_LISTS = Step(USER, "switch to mirror lists, as on Debian's cloud images", f"{SOURCES} lists /etc/apt")
NODE_MIRROR = "from swarmdrill._internal.lab.machines.build import sources; print(*sources.configured_debian_mirror())"
# The shell was opened before the docker group existed, and must go on working after the quick start.
FIRST_SHELL = f"""\
{ELSEWHERE}make quickstart; status=$?
set -e
mkdir -p reports && cp -r "$SWARMDRILL_REPORTS_DIR/junit" reports
[ $status = 0 ]
if id -nG | grep -w docker; then exit 1; fi
sudo --remove-timestamp
make setup
apt-get indextargets | grep -q '^Repo-URI: mirror+file:'
.venv/bin/python -c '{NODE_MIRROR}' | grep -q ://
grep -l -i allure "$SWARMDRILL_REPORTS_DIR"/html/index.html"""
USER_QUICKSTART = Step(
    USER,
    "one make quickstart reaches the Allure report, with TMPDIR and --reports-dir",
    f"python3.15 tools/fresh/terminal.py {PASSWORD} {shlex.quote(FIRST_SHELL)}",
    1000 * HOST_TIMEOUT_SCALE,
    suite="scenarios",
)
USER_CLEAN = Step(USER, "make clean leaves nothing", f"make clean && {AUTHENTICATE} && sudo {LEFT} --engine-stays")
# For root, setup starts the engine itself and clean stops it. These steps reuse the user's installation.
SUDO = "sudo --preserve-env --set-home"
STOP_ENGINE = 'pid=$(cat /run/docker.pid) && sudo sh -c "kill $pid" && while [ -e "/proc/$pid" ]; do sleep 0.1; done'
AS_ROOT = (
    Step(
        USER,
        "sudo make setup starts the engine",
        f"{AUTHENTICATE} && {STOP_ENGINE} && {SUDO} make setup && docker info >/dev/null",
    ),
    Step(USER, "sudo make clean stops it", f"{AUTHENTICATE} && {SUDO} make clean && sudo {LEFT}"),
)

# Phases run in order. Within a phase, each account runs its steps on its own machine.
PHASES: tuple[Mapping[Account, tuple[Step, ...]], ...] = (
    {
        USER: (
            USER_MIRROR_LISTS,
            USER_WITHOUT_PYTHON,
            USER_RUNTIMES,
            USER_WITHOUT_TERMINAL,
            USER_QUICKSTART,
            USER_SANDBOX,
            USER_ELSEWHERE,
            USER_ADDRESSES,
            USER_CLEAN,
            *AS_ROOT,
        )
    },
)
# A slow test: after the printed command, the same shell can finish the setup without root.
PRINTED_COMMAND = (
    f"""printed=$(make setup 2>&1 | grep '^  sudo ') && {AUTHENTICATE} && eval "$printed" && """
    "sudo --remove-timestamp && make setup && docker ps && .swarmdrill/allure/node_modules/.bin/allure --version"
)
NO_TERMINAL: tuple[Mapping[Account, tuple[Step, ...]], ...] = (
    {USER: (Step(USER, "the printed command is complete", PRINTED_COMMAND, 600 * HOST_TIMEOUT_SCALE),)},
)
# A slow test: the suites that could depend on a program that only a developer's machine has.
PROGRAMS: tuple[Mapping[Account, tuple[Step, ...]], ...] = ({ROOT: (ROOT_SETUP, ROOT_CHECKS, ROOT_PROGRAMS)},)

# A slow test: the README's commands for installing without a checkout, run in an empty directory.
ACTIVATE = '. "$HOME/swarmdrill/bin/activate" && cd "$HOME/Übung 2"'
INSTALL = (
    "apt-get update --quiet && apt-get install --yes --quiet git && "
    'python3 -m venv "$HOME/swarmdrill" && mkdir "$HOME/Übung 2" && '
    '"$HOME/swarmdrill/bin/pip" wheel --quiet --no-deps --wheel-dir "$HOME/Übung 2" . && '
    f"{ACTIVATE} && pip install --quiet ./swarmdrill-*.whl && swarmdrill --version"
)
INSTALLED_DRILL = f'{ACTIVATE} && swarmdrill scenarios -k full-flow --junitxml=junit/drill.xml && cd "$OLDPWD" && '
INSTALLED_CLEAN = f'{ACTIVATE} && swarmdrill clean && python3 "$OLDPWD/tools/fresh/left_behind.py"'
# Uses the fresh machine's engine as a second engine of this host. The previous drill left the node image there.
SECOND_ENGINE = """\
set -eu
export SWARMDRILL_STATE_DIR="$(mktemp -d)"
trap '.venv/bin/swarmdrill down >/dev/null; rm -r "$SWARMDRILL_STATE_DIR"' EXIT
nodes() { docker "$@" ps --all -q --filter "label=swarmdrill.directory=$SWARMDRILL_STATE_DIR/labs/default" | wc -l; }
.venv/bin/swarmdrill up --docker-host="$1"
.venv/bin/swarmdrill status
found="$(nodes --host "$1") nodes there, $(nodes) here"
.venv/bin/swarmdrill down
found="$found, $(nodes --host "$1") left"
echo "$found"
[ "$found" = "3 nodes there, 0 here, 0 left" ]"""
WHEEL: tuple[Mapping[Account, tuple[Step, ...]], ...] = (
    {
        ROOT: (
            Step(ROOT, "pip install ./swarmdrill-*.whl", INSTALL),
            Step(ROOT, "swarmdrill setup", f"{ACTIVATE} && swarmdrill setup"),
            Step(ROOT, "swarmdrill doctor in another directory", f"{ACTIVATE} && cd / && swarmdrill doctor"),
            Step(ROOT, "swarmdrill scenarios", f'{INSTALLED_DRILL}python3 .ci/count "$HOME/Übung 2/junit"'),
            Step(ROOT, "a lab of this host on the fresh machine's engine", SECOND_ENGINE, outside=True),
            Step(ROOT, "swarmdrill clean leaves nothing", INSTALLED_CLEAN),
        )
    },
)
