"""Archives for `docker load`, looked at before anything boots."""

from collections.abc import Iterable
from pathlib import Path

from swarmdrill.backup.inspector.archives import damage
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said


def require_loadable(archives: Iterable[Path]) -> None:
    """Raise UsageProblem for one that is no whole tar.

    The docker client says `unexpected EOF` of such a file, as it does of an engine that went away.
    """
    for archive in archives:
        if why := damage(archive):
            raise UsageProblem(said("{file} cannot be loaded: {why}", file=archive, why=why))
