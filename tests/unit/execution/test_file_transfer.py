"""Files reach the machines through an archive on disk."""

import os
import tarfile
import tracemalloc
from types import SimpleNamespace

from swarmdrill._internal.execution.file_transfer import send_files

SIZE = 20_000_000


def test_memory_does_not_grow_with_the_size_of_a_file(tmp_path, monkeypatch):
    for name in ("pwd", "grp"):  # the host's accounts
        monkeypatch.setattr(tarfile, name, None)
    seed, received = tmp_path / "seed.sql", {}
    seed.touch()
    os.truncate(seed, SIZE)

    def stream(_command, *, stdin, timeout):
        with tarfile.open(stdin) as tar:
            received.update({each.name: each.size for each in tar})

    cluster = SimpleNamespace(lab=SimpleNamespace(directory=tmp_path), on_each=lambda act, all_: [*map(act, all_)])
    tracemalloc.start()
    try:
        send_files([(seed, "db/seed.sql")], "/opt", cluster, [SimpleNamespace(shell=SimpleNamespace(stream=stream))])
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert received == {"db/seed.sql": SIZE}
    assert peak < SIZE / 10
    assert not [*tmp_path.rglob("*.tar")]
