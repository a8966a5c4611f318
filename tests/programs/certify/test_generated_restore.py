"""The restore steps that `init` writes, run on scratch directories."""

import subprocess

import pytest

from swarmdrill.base import places
from swarmdrill.base.documents.yaml_file import read_yaml

STATE = ["certificates/swarm-node.key", "raft/wal-v3-encrypted/0-0.wal"]


@pytest.mark.parametrize(("saved", "live_state"), [(STATE, "swarm.old"), (STATE[:1], "swarm"), ([], "swarm")])
def test_only_a_backup_with_a_key_and_a_log_replaces_the_state(tmp_path, saved, live_state):
    for name in ("docker/swarm/live", "swarm-state/other", *(f"swarm-state/{each}" for each in saved)):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    steps = read_yaml(places.PACKAGE / "certify" / "scaffold" / "procedure.yaml").data["restore"]
    lines = [
        each["run"].replace("/var/lib/", "./").replace("/srv/", "./") for each in steps if "swarm.new" in each["run"]
    ]
    passed = [subprocess.run(["bash", "-c", line], cwd=tmp_path, check=False).returncode == 0 for line in lines]
    assert passed == [saved == STATE] * 2
    assert (tmp_path / "docker" / live_state / "live").exists()
    assert (tmp_path / "docker" / "swarm" / STATE[0]).exists() == (saved == STATE)
