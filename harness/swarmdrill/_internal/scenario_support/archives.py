"""Pack and unpack a state directory with the tar commands that operators commonly use."""

from collections.abc import Mapping

from swarmdrill._internal.backup.layout import DATA_ROOT, STATE_DIR_NAME, SWARM_DIR
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.swarm.machine import Machine

ARCHIVE = "/root/swarm.tar.gz"
# The state is restored only if the paths of the pack and unpack commands match. A mismatch produces no error.
PACK_COMMANDS: Mapping[str, str] = {
    "by its name": f"tar -C {DATA_ROOT} -czf {ARCHIVE} {STATE_DIR_NAME}",
    "by its path": f"tar -czf {ARCHIVE} {SWARM_DIR}",
}
UNPACK_COMMANDS: Mapping[str, str] = {
    "in the data root": f"rm -rf {SWARM_DIR} && tar -C {DATA_ROOT} -xzf {ARCHIVE}",
    "in itself": f"rm -rf {SWARM_DIR}/* && tar -C {SWARM_DIR} -xzf {ARCHIVE}",
}


def pack(machine: Machine, variant: str) -> None:
    """Archive the machine's state directory. `variant` is a key of `PACK_COMMANDS`. Raises CommandFailed."""
    why = message("archive the state directory ({way})", way=variant)
    machine.run(machine.with_data_root(PACK_COMMANDS[variant]), why=why)


def unpack(machine: Machine, variant: str) -> None:
    """Delete the state and unpack the archive. `variant` is a key of `UNPACK_COMMANDS`. Raises CommandFailed."""
    why = message("unpack the archive ({way})", way=variant)
    machine.run(machine.with_data_root(UNPACK_COMMANDS[variant]), why=why)
