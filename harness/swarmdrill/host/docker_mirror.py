"""This host's mirror of Docker's apt repository, if its environment names one."""

import re
from pathlib import Path

from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.base.settings import variables

URL_VARIABLE, KEY_VARIABLE = "SWARMDRILL_DOCKER_REPOSITORY", "SWARMDRILL_DOCKER_REPOSITORY_KEY"
_URL = re.compile(r"https?://[\w.:\[\]-]+(?:/[\w./~%+-]*)?", re.ASCII)


def url(default: str) -> str:
    """Return the address of the repository, or of the user's mirror. Raises UsageProblem if that is malformed."""
    found = variables().get(URL_VARIABLE) or default
    if not _URL.fullmatch(found):
        raise UsageProblem(said("{name}: expected an HTTP or HTTPS URL without credentials", name=URL_VARIABLE))
    return found


def key(default: Path) -> bytes:
    """Return the public key that the repository must be signed with. Raises UsageProblem if it is unreadable."""
    file = Path(variables().get(KEY_VARIABLE) or default)
    try:
        return file.read_bytes()
    except OSError as error:
        raise UsageProblem(said("{name}: {why}", name=f"{KEY_VARIABLE}={file}", why=error.strerror or "")) from None
