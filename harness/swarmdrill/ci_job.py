"""Run one step of the CI templates: `python -m swarmdrill.ci_job STEP [ARGUMENT...]`."""

import sys

from swarmdrill._internal.cli.ci_job.__main__ import main

if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
