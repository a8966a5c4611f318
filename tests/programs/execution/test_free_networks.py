"""The program that removes leftover VXLAN interfaces. Its log is parsed, so it may hold only removals."""

import os
import runpy
import time

import pytest

from swarmdrill._internal.base import locations

PROGRAM = locations.INTERNAL_DIRECTORY / "execution" / "on_machines" / "free-networks"
IP = """#!/bin/sh
[ "$3" != vx-moved ] || { echo "Cannot find device \\"$3\\"" >&2; exit 1; }
"""


def test_interface_that_the_engine_moves_just_before_its_removal_is_not_logged(tmp_path, monkeypatch, capfd):
    (tmp_path / "ip").write_text(IP)
    (tmp_path / "ip").chmod(0o755)
    program = runpy.run_path(str(PROGRAM))
    listings = iter([["eth0", "vx-moved", "vx-stale"]] * program["LOOKS"])
    with monkeypatch.context() as patch:
        patch.setenv("PATH", str(tmp_path))
        patch.setattr(os, "listdir", lambda _: next(listings))
        patch.setattr(time, "sleep", lambda _: None)
        with pytest.raises(StopIteration):
            program["main"]()
    output = capfd.readouterr()
    assert [line.split()[1:] for line in (output.out + output.err).splitlines()] == [["vx-stale"]]
