"""Only programs that pass no names on to the application may list a volume without reading it."""

import os
import signal
import subprocess
import time

import pytest

from swarmdrill._internal.agent.owner_fixes import only_fixes_owners
from swarmdrill._internal.agent.processes import all_processes


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("find . ! -user nobody -exec chown nobody {} +", True),
        ("find . -exec /bin/chgrp users {} + -exec chmod g+w {} +", True),
        ("find . -print0 | xargs -0 -r -n 50 chown nobody", True),
        ("find . -exec ln -s {} links ';'", False),
        ("find . -exec chown nobody {} + -print > index", False),
        ("find . -exec chown nobody {} + -fprint index", False),
        ("find . > index", False),
        ("find . | xargs echo chown", False),
        ("names=$(find .)", False),
    ],
)
def test_find_counts_by_what_it_does_with_the_names(tmp_path, command, expected):
    os.mkfifo(tmp_path / "never")  # find waits for its starting points, and so does nothing
    waiting = command.replace("find .", "find -files0-from never")
    with subprocess.Popen(["bash", "-c", waiting], cwd=tmp_path, start_new_session=True) as shell:
        try:
            assert only_fixes_owners(wait_for_find(tmp_path)) is expected
        finally:
            os.killpg(shell.pid, signal.SIGKILL)


def wait_for_find(directory):
    deadline = time.monotonic() + 30
    while time.monotonic() < deadline:
        for process in all_processes():
            if process.name == "find" and process.link("cwd") == str(directory) and process.arguments[0]:
                return process
        time.sleep(0.02)
    pytest.fail("find did not start")
