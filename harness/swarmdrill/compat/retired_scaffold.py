"""Legacy API: drafts of drill.yaml, which hold their procedure as inline steps and need no other file."""

import re
from collections.abc import Mapping, Sequence
from importlib.resources import files
from pathlib import Path

from swarmdrill._internal.commands.certify.scaffold import draft, from_files, from_swarm
from swarmdrill._internal.commands.certify.scaffold.procedure import Procedure
from swarmdrill._internal.pipeline.swarm_snapshot import SwarmSnapshot


class Draft(draft.Draft):
    def text(self, name: str, schema: str) -> str:
        """Return the YAML text of the drill called `name`. `schema` is the name of its JSON Schema file."""
        without_steps = self.to_yaml(name, schema, Procedure(sections={}, comments={}))
        return f"{without_steps}\n{procedure(with_volumes=self.has_data)}"


def procedure(*, with_volumes: bool) -> str:
    """Return the backup and restore steps as YAML.

    Template lines that start with `#+ ` are kept only `with_volumes`; those that end with `#-` only without.
    """
    text = (files(__package__) / "inline_procedure.yaml").read_text(encoding="utf-8")
    # Remove the marker from the lines that are kept, and the other marked lines entirely.
    unwanted = r"(?m)#\+ |^.* #-\n" if with_volumes else r"(?m)^ *#\+ .*\n| #-$"
    return re.sub(unwanted, "", text)


def draft_from_files(groups: Sequence[Sequence[Path]], environment: Mapping[str, str]) -> Draft:
    """Return a drill for the working directory. Each group is a stack file with its overrides. Raises UsageProblem."""
    return _with_inline_steps(from_files.draft_from_files(groups, environment))


def draft_from_swarm(live: SwarmSnapshot, engine: str, named: Sequence[Path]) -> Draft:
    """Return a drill whose lab resembles the swarm. `named` are the files of its only stack. Raises UsageProblem."""
    return _with_inline_steps(from_swarm.draft_from_swarm(live, engine, named))


def _with_inline_steps(current: draft.Draft) -> Draft:
    # The inline steps do not copy bind mounts.
    data = {key: value for key, value in current.sections["data"].items() if key != "binds"}
    return Draft(current.sections | {"data": data}, current.notes, current.problems, current.stacks)
