"""Where things are: this package's own files, the directory that is worked in, and the state that is kept in it."""

import os
from pathlib import Path

PACKAGE = Path(__file__).resolve().parents[1]
STATE_VARIABLE = "SWARMDRILL_STATE_DIR"
STATE_NAME = ".swarmdrill"
CLAIMS_VARIABLE = "SWARMDRILL_CLAIMS"
SEAT_VARIABLE = "SWARMDRILL_SEAT"
# What says that there are no claims but swarmdrill's own.
NO_FILE = "none"


def _checkout() -> Path | None:
    root = PACKAGE.parents[1]
    return root if PACKAGE.parent.name == "harness" and (root / "pyproject.toml").is_file() else None


# The checkout that this code is run from; None where it is installed from a wheel.
CHECKOUT = _checkout()


def project() -> Path:
    """The project's directory: the checkout if the working directory is inside it, else the working directory."""
    here = Path.cwd()
    return CHECKOUT if CHECKOUT is not None and here.is_relative_to(CHECKOUT) else here


def meant(named: str | Path) -> Path:
    """The path of a setting: from `project()` on, where it is not absolute."""
    return project() / at_home(named)


def at_home(named: str | Path) -> Path:
    """The path with `~` for a home, which shells leave as it is in `--out=~/it`; one of nobody's stays too."""
    return Path(os.path.expanduser(named))  # noqa: PTH111  (pathlib has an error for that of nobody)


def state() -> Path:
    """Where labs, boxes and everything else that set-up and drills make is kept; it need not exist.

    `.swarmdrill` in `project()`, unless the environment says another one: that is how it reaches every process that
    this one starts, Vagrant and the workers of pytest-xdist among them.
    """
    return meant(os.environ.get(STATE_VARIABLE) or STATE_NAME)


def keep_state_in(directory: Path) -> None:
    """Have this process, and every one that it starts from now on, keep its state in `directory`, which is absolute."""
    os.environ[STATE_VARIABLE] = str(directory)


def claims() -> Path | None:
    """The user's own file of claims, beside swarmdrill's; None where there is none."""
    named = os.environ.get(CLAIMS_VARIABLE) or NO_FILE
    return None if named == NO_FILE else meant(named)


def take_claims_from(file: Path | None) -> None:
    """Have this process, and every one that it starts from now on, know the claims of `file` too: an absolute path."""
    os.environ[CLAIMS_VARIABLE] = NO_FILE if file is None else str(file)


def classroom() -> Path:
    """Where a class has its seats, limits and scores; it is there while the class is."""
    return state() / "class"


def seat() -> str:
    """The trainee for whom this process runs; empty for everybody else."""
    return os.environ.get(SEAT_VARIABLE, "")


def boxes() -> Path:
    """Where the boxes of virtual machines are that were built here."""
    return state() / "boxes"


def scenarios() -> Path:
    """The scenarios that swarmdrill brings: those of the checkout, or those in the wheel."""
    return (CHECKOUT or PACKAGE) / "scenarios"
