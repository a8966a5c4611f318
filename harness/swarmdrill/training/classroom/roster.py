"""The seats of a class: each has a name, a secret login, and a lab of that name."""

import secrets
import sys
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

from pydantic import TypeAdapter, ValidationError
from pydantic.dataclasses import dataclass

from swarmdrill.base import places
from swarmdrill.base.directories import hide_from_git, own_directory
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.base.stored import CLOSED, problem
from swarmdrill.host.leftovers import MARK
from swarmdrill.machines.lab import Lab, labs_dir

MOST_SEATS = 80
SWARMDRILL = (sys.executable, "-m", "swarmdrill")
# It is typed from a slip of paper, so no two letters look alike. Fourteen of them are 69 bits.
_LETTERS, _LENGTH = "abcdefghjkmnpqrstuvwxyz23456789", 14


@dataclass(frozen=True, config=CLOSED)
class Seat:
    """The place of one trainee, or of one team."""

    name: str
    secret: str

    @property
    def login(self) -> str:
        """The user name for ssh. It is the password too, so that a login is one line."""
        return f"{self.name}-{self.secret}"

    @property
    def lab(self) -> Lab:
        """Its lab, which need not be up."""
        return Lab(labs_dir() / self.name)


@dataclass(frozen=True, config=CLOSED)
class ClassRoster:
    """A class.

    Args:
        mark: what the processes of its trainees have in their environment.
        settings: the variables with which all their labs are made.
        seats: in the order of their names.
        challenges: the folders of the trainer's own challenges, by name.
    """

    mark: str
    settings: Mapping[str, str]
    seats: tuple[Seat, ...]
    challenges: Mapping[str, str]

    def with_seats(self, number: int) -> "ClassRoster":
        """The same with at least so many seats; those that there are keep their logins."""
        more = (
            Seat(f"trainee{each + 1:02}", "".join(secrets.choice(_LETTERS) for _ in range(_LENGTH)))
            for each in range(len(self.seats), number)
        )
        return replace(self, seats=(*self.seats, *more))

    def admitted(self, login: str) -> Seat | None:
        """The seat that has this login."""
        return next((each for each in self.seats if secrets.compare_digest(each.login.encode(), login.encode())), None)

    def variables(self, seat: Seat) -> dict[str, str]:
        """What makes a command that of this seat."""
        own = {places.STATE_VARIABLE: str(places.state()), places.SEAT_VARIABLE: seat.name, MARK: self.mark}
        return {**self.settings, **own}

    def keep(self) -> None:
        """Write it down at once, for this user's eyes alone."""
        places.state().mkdir(parents=True, exist_ok=True)
        hide_from_git(places.state())
        own_directory(places.classroom(), 0o700)
        new = file().with_suffix(".new")
        new.write_bytes(_FORM.dump_json(self, indent=2))
        new.replace(file())


_FORM = TypeAdapter(ClassRoster)


def file() -> Path:
    """Where it is kept. Without this file nobody is let in."""
    return places.classroom() / "roster.json"


def empty() -> ClassRoster:
    """A new class, without seats."""
    return ClassRoster(secrets.token_hex(16), {}, (), {})


def read() -> ClassRoster:
    """The class of this state directory. Raises UsageProblem where there is none."""
    try:
        return _FORM.validate_json(file().read_bytes())
    except FileNotFoundError:
        raise UsageProblem(said("no class is running: start one with `swarmdrill class up --labs=N`")) from None
    except ValidationError as wrong:
        raise UsageProblem(said("{path}: {problem}", path=file(), problem=problem(wrong))) from None
