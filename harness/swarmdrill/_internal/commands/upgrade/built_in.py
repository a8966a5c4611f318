"""Provide the built-in parts of a rehearsal: a web server for the load, and a backup of the managers' state."""

from pathlib import Path

from swarmdrill._internal.pipeline.monitoring.load_server import LoadServer
from swarmdrill._internal.request.drill_file import LoadedDrill, read_drill


def read_built_in_drill() -> LoadedDrill:
    """Return the drill that has both. Its steps leave Docker stopped, for an `AutoStartingProcedure`."""
    return read_drill(Path(__file__).with_name("workload") / "restored.yaml")


def find_load_server(drill: LoadedDrill) -> LoadServer | None:
    """Return the built-in web server, if it has been added to the drill's stacks."""
    built_in = read_built_in_drill()
    (added,) = built_in.spec.stacks
    files = {drill.resolve_path(stack.file) for stack in drill.spec.all_stacks}
    return LoadServer(f"{added.name}_probe") if built_in.resolve_path(added.file) in files else None
