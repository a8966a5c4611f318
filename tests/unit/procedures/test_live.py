"""Backups while the engines run: hot copies are made one after another, and each is read back before the next."""

from itertools import groupby

from pretended.cluster import cluster, machine
from swarmdrill.machines.ssh import Completed
from swarmdrill.procedures.live import HotBackup


def test_hot_copies_are_of_one_moment_each() -> None:
    typed: list[str] = []

    def run(name: str, line: str) -> Completed:
        typed.append(f"{name} {'copies' if line.startswith('cp -r') else 'reads'}")
        return Completed(0, "\n" if "digest-files" in line else "", "", 0.0)

    names = ("manager1", "manager2")
    backup = HotBackup("/hot").backup(cluster(*(machine(n, run=lambda line, n=n: run(n, line)) for n in names)))
    assert [what for what, _ in groupby(typed)] == [
        "manager1 copies",
        "manager1 reads",
        "manager2 copies",
        "manager2 reads",
    ]
    assert backup.manifests == {"manager1": {}, "manager2": {}}
