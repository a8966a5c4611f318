"""Run a command that reads backups as if at another time: `python -m manual.clock TIME ARGUMENT...`."""

import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from datetime import datetime
from unittest.mock import patch

from swarmdrill._internal.cli.main import main


@contextmanager
def reading_backups_at(now: datetime) -> Iterator[None]:
    """Fix the clock of `diff`, `inspect` and `verify`, so that a stored backup neither ages nor expires."""
    with ExitStack() as patches:
        for module in ("diff", "inspect", "reading", "verify"):
            clock = patches.enter_context(patch(f"swarmdrill._internal.cli.verify.{module}.datetime", wraps=datetime))
            clock.now.return_value = now
        yield


if __name__ == "__main__":
    _, time, *arguments = sys.argv
    with reading_backups_at(datetime.fromisoformat(time)):
        sys.exit(main(arguments))
