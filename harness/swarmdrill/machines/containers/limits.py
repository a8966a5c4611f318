"""How much of the host a trainee's machine may take, so that one trainee's mistake does not stop the class."""

from pathlib import Path

from pydantic import TypeAdapter, ValidationError
from pydantic.dataclasses import dataclass

from swarmdrill.base import places
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.base.stored import CLOSED, problem
from swarmdrill.machines.lab import Lab

FILE = "limits.json"
# Threads count as well.
PROCESSES = 1024
# A dozen copies of a manager's state directory, beside the workload.
DISK_BYTES = 2_000_000_000


@dataclass(frozen=True, config=CLOSED)
class MachineLimits:
    """The most that one machine gets: `memory` in MiB, `cpus` in cores."""

    memory: int = 512
    cpus: float = 1.0

    def run_arguments(self) -> tuple[str, ...]:
        """As `docker run` takes them. No swap: a host that swaps loses the leaders of all labs."""
        memory = f"{self.memory}m"
        return (f"--memory={memory}", f"--memory-swap={memory}", f"--cpus={self.cpus:g}", f"--pids-limit={PROCESSES}")

    def keep(self) -> None:
        """Apply them to every machine that a trainee boots from now on."""
        (places.classroom() / FILE).write_bytes(_FORM.dump_json(self))


_FORM = TypeAdapter(MachineLimits)


def of_class() -> MachineLimits:
    """Those that were kept, else the usual ones. Raises UsageProblem where the file is damaged."""
    file = places.classroom() / FILE
    try:
        return _FORM.validate_json(file.read_bytes()) if file.exists() else MachineLimits()
    except ValidationError as wrong:
        raise UsageProblem(said("{path}: {problem}", path=file, problem=problem(wrong))) from None


def of(directory: Path) -> MachineLimits | None:
    """Those of the lab in that directory; None where it is no trainee's."""
    return of_class() if Lab(directory).of_trainee else None
