"""`python3 tools/fresh/terminal.py PASSWORD SCRIPT`: run a script in one shell on a terminal, and answer sudo.

It fails unless sudo asks exactly once, after setup has said why. It runs on the fresh machine, with only the standard
library.
"""

import os
import pty
import sys

PROMPT = b"[sudo] password for "
ANNOUNCEMENT = b"Setup needs root to:"


def _read(terminal: int) -> bytes:
    try:
        return os.read(terminal, 65536)
    except OSError:  # the other end is closed
        return b""


def main(password: str, script: str) -> int | str:
    """Return the script's exit status, or what was wrong with the prompts."""
    pid, terminal = pty.fork()
    if pid == 0:
        os.execvp("sh", ["sh", "-c", script])
    output, answered = b"", 0
    while chunk := _read(terminal):
        sys.stdout.buffer.write(chunk)
        sys.stdout.buffer.flush()
        output += chunk
        if output.count(PROMPT) > answered:
            os.write(terminal, f"{password}\n".encode())
            answered += 1
    if status := os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]):
        return status
    if answered != 1:
        return f"sudo asked {answered} times instead of once"
    return 0 if ANNOUNCEMENT in output.partition(PROMPT)[0] else "sudo asked before setup had said why"


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
