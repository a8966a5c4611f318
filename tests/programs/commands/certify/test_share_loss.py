"""A disaster deletes real files on a share only if this lab created it. A link stands for the mount."""

import subprocess
from pathlib import Path
from types import SimpleNamespace

import pytest

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.data import locations, share_loss
from swarmdrill._internal.judge.data_model import Store
from swarmdrill._internal.lab.servers import shares

FILES = {"backup/a.tar", "conf[1]/app.ini", "dump.sql"}


def run_locally(command, **_):
    return subprocess.check_output(["bash", "-c", command], text=True)


def list_files(share):
    return {each for each in FILES if Path(share.path, each).exists()}


@pytest.fixture
def cluster():
    lab = SimpleNamespace(id="run-1", plan=lambda: SimpleNamespace(machine={"common_volume": "yes"}))
    return SimpleNamespace(lab=lab, client_machine=SimpleNamespace(shell=SimpleNamespace(quietly=run_locally)))


@pytest.fixture
def share(cluster, tmp_path, monkeypatch):
    share = shares.Share("nas", str(tmp_path / "the share"))
    monkeypatch.setattr(shares, "COMMON_DIRECTORY", str(tmp_path))
    monkeypatch.setattr(locations, "list_shares", lambda _: [share])
    directory = Path(shares.backing_directory(cluster.lab, share))
    for name in FILES:
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).touch()
    Path(share.path).symlink_to(directory)
    return share


def test_a_lab_empties_its_own_share(cluster, share):
    share_loss.empty_shares(cluster, [share])
    assert not [*Path(share.path).iterdir()]


def test_the_share_of_another_lab_is_left_alone(cluster, share):
    cluster.lab.id = "run-2"
    with pytest.raises(LabBroken, match="left alone"):
        share_loss.empty_shares(cluster, [share])
    assert list_files(share) == FILES


def test_lost_share_spares_only_the_stores_that_a_local_disk_would_keep(cluster, share):
    stores = [Store("bind", each, share.path + each, share="nas") for each in ("/data", "/conf[1]", "/backup", "")]
    drill = SimpleNamespace(spec=SimpleNamespace(keep=[f"{share.path}/backup"]))
    declared = SimpleNamespace(drill=drill, share_plan=SimpleNamespace(shares=[share]))
    share_loss.lose_backups(cluster, declared, stores[:1], stores)
    assert list_files(share) == {"conf[1]/app.ini"}
