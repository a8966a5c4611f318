"""A command that loses its terminal is interrupted, and can still report its clean-up."""

import os
import pty
import signal
import subprocess
import sys

# After the hangup, the program writes to a copy of its standard output, which must not fail.
# It sleeps in short steps: a signal that arrives just before a sleep starts is handled only when the sleep ends.
COMMAND = """
import os, sys, time
from swarmdrill._internal.cli.hangup import interrupting_on_hangup
reporter = os.dup(1)
try:
    with interrupting_on_hangup():
        print("running", flush=True)
        for _ in range(1200):
            time.sleep(0.05)
except KeyboardInterrupt:
    os.write(reporter, b"take the lab down")
    sys.exit(130)
"""


def test_hangup_interrupts_and_later_output_does_not_fail():
    master_fd, slave_fd = pty.openpty()
    with subprocess.Popen(["env", "--default-signal=HUP", sys.executable, "-c", COMMAND], stdout=slave_fd) as process:
        os.close(slave_fd)
        with os.fdopen(master_fd, "rb") as output:
            assert b"running" in output.readline()
        process.send_signal(signal.SIGHUP)
        assert process.wait(30) == 130
