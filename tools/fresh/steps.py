"""What is tried on fresh machines, step by step, and what each step has to come to."""

from collections.abc import Mapping
from dataclasses import dataclass

from fresh.machine import ROOT, USER, Account

COUNT = "python3 .ci/count reports/junit"
# After `make clean` nobody has anything of the product but .venv and reports/.
LEFT = "python3 tools/fresh/left_behind.py"


@dataclass(frozen=True)
class Step:
    """`script` is for sh in the clone of `account`; `seconds` bounds it.

    With `refusal`, it is to fail and to say that: set-up ends so where only the user can go on. With `engine`, the
    machine starts its engine afterwards, as its init does where one of Debian's is started for a package. `suite` is
    the name of the JUnit file that it leaves in the clone, whose tests are counted on this host as well. With
    `outside`, the script runs on this host and uses the machine's engine (`Machine.run_outside`).
    """

    account: Account
    title: str
    script: str
    seconds: float = 600
    refusal: str = ""
    engine: bool = False
    suite: str = ""
    outside: bool = False


DRILL = f'rm -rf reports/junit; make drill N=0 ARGS="-k full_flow" && {COUNT}'
# Other paths than the clone's that a user chooses.
ELSEWHERE = "export TMPDIR='/var/tmp/Übung 2' SWARMDRILL_REPORTS_DIR='Übung 3'; mkdir -p \"$TMPDIR\"; "
JOIN = 'sudo usermod -aG docker "$USER" && newgrp docker'

ROOT_SETUP = Step(ROOT, "make setup", "make setup")
CHECKS = "make lint types unit"
ROOT_CHECKS = Step(ROOT, CHECKS, f"rm -rf reports/junit; {CHECKS} && {COUNT}", 900, suite="unit")
ROOT_PROGRAMS = Step(ROOT, "make programs", f"rm -rf reports/junit; make programs && {COUNT}")
ROOT_DRILL = Step(ROOT, "make drill", DRILL)
ROOT_CLEAN = Step(ROOT, "make clean leaves nothing", f"make clean && {LEFT}")

# A user whom sudo lets become root is told what set-up does not do by itself, and does what is printed.
USER_SETUP = (
    Step(
        USER,
        "make setup, until it asks for the engine",
        "make setup",
        refusal="start the Docker Engine: sudo service docker start",
        engine=True,
    ),
    Step(USER, "make setup, until it asks for the group", "make setup", refusal=JOIN),
    Step(USER, JOIN, JOIN),
    Step(USER, "make setup", "make setup"),
)
USER_DRILL = Step(USER, "make drill, with TMPDIR and --reports-dir", ELSEWHERE + DRILL)
USER_CLEAN = Step(USER, "make clean leaves nothing", f"make clean && sudo {LEFT} --engine-stays")

# One phase after another; within one, each account goes its way on its machine. The tests of the project have the
# host's processors to themselves; set-up waits for package sources, and a drill for elections.
PHASES: tuple[Mapping[Account, tuple[Step, ...]], ...] = (
    {ROOT: (ROOT_SETUP,), USER: USER_SETUP},
    {ROOT: (ROOT_CHECKS,)},
    {ROOT: (ROOT_DRILL, ROOT_CLEAN), USER: (USER_DRILL, USER_CLEAN)},
)
# For the night: tests that need programs, which may be there on one computer and not on another.
PROGRAMS: tuple[Mapping[Account, tuple[Step, ...]], ...] = ({ROOT: (ROOT_SETUP, ROOT_PROGRAMS)},)

# For the night as well: the README's commands for those who have no checkout, in a directory that has nothing.
ACTIVATE = '. "$HOME/swarmdrill/bin/activate" && cd "$HOME/Übung 2"'
INSTALL = (
    "apt-get update --quiet && apt-get install --yes --quiet git python3-venv && "
    'python3 -m venv "$HOME/swarmdrill" && mkdir "$HOME/Übung 2" && '
    '"$HOME/swarmdrill/bin/pip" wheel --quiet --no-deps --wheel-dir "$HOME/Übung 2" . && '
    f"{ACTIVATE} && pip install --quiet ./swarmdrill-*.whl && swarmdrill --version"
)
INSTALLED_DRILL = f'{ACTIVATE} && swarmdrill drill -k full-flow --junitxml=junit/drill.xml && cd "$OLDPWD" && '
INSTALLED_CLEAN = f'{ACTIVATE} && swarmdrill clean && python3 "$OLDPWD/tools/fresh/left_behind.py"'
# The fresh machine's engine as a second one of this host. It has the node image from the drill before.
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
            Step(ROOT, "swarmdrill drill", f'{INSTALLED_DRILL}python3 .ci/count "$HOME/Übung 2/junit"'),
            Step(ROOT, "a lab of this host on the fresh machine's engine", SECOND_ENGINE, outside=True),
            Step(ROOT, "swarmdrill clean leaves nothing", INSTALLED_CLEAN),
        )
    },
)
