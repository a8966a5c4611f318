"""Find the errors of a damaged backup in a step's output. A pipe such as `gunzip | psql` exits 0 despite them."""

import re
from collections.abc import Callable
from dataclasses import replace

from swarmdrill._internal.execution.background import search_output
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.lab.swarm.machine import Machine

# Both Python and `grep --extended-regexp` read this pattern.
DAMAGE_PATTERN = "|".join(
    (
        r"ciphertext verification failed|invalid data returned|not found in (repository|index)",  # restic
        r"Data integrity error",  # Borg
        r"Unexpected EOF in archive|does not look like a tar|tar: short read",
        r"(gzip|gunzip|zcat): .*(unexpected end|crc error|invalid compressed|corrupted data)",
        r"pigz: .*corrupted",
        r"(xz|xzcat): .*(Unexpected end of input|Compressed data is corrupt)",
        r"(bzip2|bunzip2|bzcat): Compressed file ends unexpectedly",
        r"Read error \([0-9]+\) : premature end|Decoding error \([0-9]+\) : ",  # zstd
        r"pg_restore: error: .*(valid archive|end of file|uncompress|unsupported version|block ID)",
    )
)
_TRACED_COMMAND = re.compile(r"\++ ")  # `set -x` prints the arguments of a script's own search for these errors


def shows_damage(output: str) -> bool:
    return any(re.search(DAMAGE_PATTERN, each) and not _TRACED_COMMAND.match(each) for each in output.splitlines())


def with_earlier_damage(run: StepRun, machine: Machine, log: Callable[[str, str], None]) -> StepRun:
    """Add earlier lines that show damage to the kept end of a long output, and `log` them. Raises LabBroken."""
    result = run.result
    if not result.long_output or result.connection_lost:
        return run
    earlier_lines = search_output(machine, result.long_output, DAMAGE_PATTERN)
    if not shows_damage(earlier_lines) or shows_damage(result.output_tail):
        return run
    log(f"{run.machine}: earlier output of {run.title}", earlier_lines)
    return replace(run, result=replace(result, output_tail=f"{earlier_lines}\n...\n{result.output_tail}"))
