"""Provide the built-in parts of a rehearsal: a web server for the load, and a backup of the managers' state."""

from pathlib import Path

from swarmdrill._internal.request.drill_file import LoadedDrill, read_drill


def read_built_in_drill() -> LoadedDrill:
    """Return the drill that has both. Its steps leave Docker stopped, for an `AutoStartingProcedure`."""
    return read_drill(Path(__file__).with_name("workload") / "restored.yaml")
