"""How fast this computer is now, for those who hold what something took against a limit in seconds."""

import subprocess

from fresh.machine import REPOSITORY


def pace() -> float:
    """How many times as long as usual things take on this computer now."""
    return float(subprocess.run([REPOSITORY / ".ci" / "pace"], capture_output=True, text=True, check=True).stdout)
