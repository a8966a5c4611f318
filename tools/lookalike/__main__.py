"""Serve a look-alike of Docker's apt repository until interrupted, and print the variables that select it."""

import argparse
import shlex
import signal
from contextlib import suppress
from pathlib import Path

from lookalike.repository import serving

DEFAULT_PORT = 8642  # the URL is part of a node image's digest, so a fixed port avoids rebuilds


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m lookalike", description=__doc__)
    parser.add_argument("directory", type=Path, help="where the repository is, or is built")
    parser.add_argument("--port", type=int, default=DEFAULT_PORT, help="the port on 127.0.0.1")
    options = parser.parse_args()
    with serving(options.directory, options.port) as variables, suppress(KeyboardInterrupt):
        for name, value in variables.items():
            print(f"export {name}={shlex.quote(value)}", flush=True)
        signal.pause()


if __name__ == "__main__":
    main()
