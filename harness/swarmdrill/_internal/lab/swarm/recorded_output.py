"""Decide which output of the docker client is recorded, and so reaches transcripts and reports.

API documents, logs, containers' commands and labels may hold a user's passwords. So output is recorded only if the
command is known to print nothing but names, IDs and states.
"""

from collections.abc import Sequence

_CHANGES = ("create", "update", "rm", "remove")
_SAFE_SUBCOMMANDS = {
    "stack": ("ls", "ps", "services", "deploy", *_CHANGES),
    "service": ("ls", "ps", "scale", "rollback", *_CHANGES),
    "node": ("ls", "ps", "promote", "demote", *_CHANGES),
    "swarm": ("init", "join", "leave"),  # `base.redaction` removes their tokens and keys
}
# The listings of these kinds have a column for labels, which only `--format` shows.
_LABELLED_KINDS = ("config", "secret", "network", "volume")
_SAFE_COMMANDS = ("version", "load", "push", "rm", "rmi", "kill", "stop", "pause", "unpause")


def output_to_record(arguments: Sequence[str], stdout: str, *, recorded: bool | None = None) -> str:
    """Return the output of `docker ARGUMENTS` if it is safe to record, else its length. `recorded` overrides that."""
    is_recorded = _prints_only_names(arguments) if recorded is None else recorded
    return stdout if is_recorded or not stdout else f"{len(stdout)} characters, not shown"


def _prints_only_names(arguments: Sequence[str]) -> bool:
    command, subcommand, *options = *arguments, "", ""
    if command in _LABELLED_KINDS:
        return subcommand in ("ls", *_CHANGES) and not any(each.startswith("--format") for each in options)
    return command in _SAFE_COMMANDS or subcommand in _SAFE_SUBCOMMANDS.get(command, ())
