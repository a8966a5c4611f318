"""Assert that a bad request prints one error line, and boots and leaves nothing."""

import os
from pathlib import Path

from product.checkout import DRILLS
from product.leftovers import leftovers
from product.running import Product

QUICK = str(DRILLS / "test_quick.py")
USAGE = 4


def path_without(directory: Path, *missing: str) -> str:
    """Return a PATH with all of this host's programs except the named ones."""
    for place in os.environ["PATH"].split(":"):
        for program in Path(place).glob("*") if Path(place).is_dir() else ():
            link = directory / program.name
            if program.name not in missing and not link.is_symlink():
                link.symlink_to(program)
    return str(directory)


def assert_refused(product: Product, message: str, *arguments: str, **environment: str) -> None:
    run = product.scenarios(QUICK, *arguments, **environment)
    assert run.wait() == USAGE, run.text()
    lines = [line for line in run.text().splitlines() if message in line]
    assert len(lines) == 1, run.text()
    assert "Traceback" not in run.text()
    assert leftovers(run.lab) == {}
