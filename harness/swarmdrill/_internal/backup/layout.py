"""Name the default path of the swarm state directory, and the paths inside it."""

DATA_ROOT = "/var/lib/docker"
STATE_DIR_NAME = "swarm"
SWARM_DIR = f"{DATA_ROOT}/{STATE_DIR_NAME}"
# The Raft directory, with its WAL segments and snapshots.
RAFT_DIRECTORY = "raft"
WAL = f"{RAFT_DIRECTORY}/wal-v3-encrypted"
SNAPSHOTS = f"{RAFT_DIRECTORY}/snap-v3-encrypted"
