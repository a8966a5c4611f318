"""Run a command that reads backups as if at another time: `python -m manual.clock TIME ARGUMENT...`."""

import sys
from contextlib import ExitStack
from datetime import datetime
from unittest.mock import patch

from swarmdrill._internal.cli.main import main

if __name__ == "__main__":
    _, time, *arguments = sys.argv
    with ExitStack() as patches:
        for module in ("diff", "inspect", "reading", "verify"):
            clock = patches.enter_context(patch(f"swarmdrill._internal.cli.backups.{module}.datetime", wraps=datetime))
            clock.now.return_value = datetime.fromisoformat(time)
        sys.exit(main(arguments))
