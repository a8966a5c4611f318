"""Limit the resources of trainees' machines, so that one trainee's mistake cannot stop a training class."""

from pathlib import Path

from pydantic import TypeAdapter, ValidationError
from pydantic.dataclasses import dataclass

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.serialization import FORBID_UNKNOWN_FIELDS, describe_validation_error
from swarmdrill._internal.lab.machines.lab import Lab

LIMITS_FILE = "limits.json"
MAX_PROCESSES = 1024  # per machine; threads count as processes
# Enough for the workload image and a dozen copies of a manager's state directory.
DISK_BYTES = 2_000_000_000


@dataclass(frozen=True, config=FORBID_UNKNOWN_FIELDS)
class MachineLimits:
    """The limits of one machine: `memory` in MiB, `cpus` in cores."""

    memory: int = 512
    cpus: float = 1.0

    def run_arguments(self) -> tuple[str, ...]:
        """Return the `docker run` arguments. Swap is off, because a swapping host makes every lab lose its leader."""
        memory = f"{self.memory}m"
        memory_limits = (f"--memory={memory}", f"--memory-swap={memory}")
        return (*memory_limits, f"--cpus={self.cpus:g}", f"--pids-limit={MAX_PROCESSES}")

    def save(self) -> None:
        """Save the limits. They apply to all machines that trainees boot from now on."""
        (locations.classroom_directory() / LIMITS_FILE).write_bytes(_ADAPTER.dump_json(self))


_ADAPTER = TypeAdapter(MachineLimits)


def load_class_limits() -> MachineLimits:
    """Return the class's saved limits, or the defaults. Raises UsageProblem if the file is invalid."""
    file = locations.classroom_directory() / LIMITS_FILE
    try:
        return _ADAPTER.validate_json(file.read_bytes()) if file.exists() else MachineLimits()
    except ValidationError as error:
        raise UsageProblem(message("{path}: {problem}", path=file, problem=describe_validation_error(error))) from None


def limits_for_lab(directory: Path) -> MachineLimits | None:
    """Return the limits of the lab in that directory, or None if the lab does not belong to a trainee."""
    return load_class_limits() if Lab(directory).belongs_to_trainee else None
