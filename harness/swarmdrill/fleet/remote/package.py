"""This swarmdrill as other hosts get it: a wheel, the versions of all that it needs, and a digest to tell it by."""

import base64
import hashlib
import re
import sys
import zipfile
from functools import cache
from importlib import metadata
from pathlib import Path, PurePosixPath

from swarmdrill.base import places, programs
from swarmdrill.base.errors import LabBroken
from swarmdrill.base.messages import quoted, said
from swarmdrill.host import facts

NAME = "swarmdrill"
BUILD_SECONDS = 300
# What pip writes beside a package when it installs it (PyPA, "Recording installed projects").
_OF_THE_INSTALLER = ("INSTALLER", "RECORD", "REQUESTED", "direct_url.json")
# Code, which may have no suffix, and data that it acts on: claims, stacks, procedures, the shards' seconds.
_DECISIVE = re.compile(r"[\w-]+|\w.*\.(py|rb|service|cfg|toml|json|yaml)")


@cache
def digest() -> str:
    """Of all that drills, and the versions of what it needs: hosts whose digests differ would drill something else."""
    found = hashlib.sha256()
    for root in (places.PACKAGE, places.scenarios()):
        # All files that machines are built from count as well.
        nodes = (path for path in (root / "machines" / "nodes").rglob("*") if path.is_file() and path.suffix != ".pyc")
        for path in sorted(
            {*nodes, *(path for path in root.rglob("*") if _DECISIVE.fullmatch(path.name) and path.is_file())}
        ):
            name = path.relative_to(root).as_posix()
            # The wheel has the scenarios in the package.
            if not name.startswith("scenarios/"):
                found.update(f"{name}\0".encode() + path.read_bytes())
    found.update(repr(sorted(facts.packages().items())).encode())
    return found.hexdigest()[:16]


def constraints() -> str:
    """The packages that are installed here, each with its version, as `pip install --constraint` reads them."""
    there = {each.name.lower(): each.version for each in metadata.distributions() if each.name}
    return "".join(f"{name}=={version}\n" for name, version in sorted(there.items()) if name != NAME)


def wheel(directory: Path) -> Path:
    """Write this swarmdrill as a wheel into `directory`. Raises LabBroken where it cannot be built."""
    if places.CHECKOUT is None:
        return _packed_again(directory)
    command = [sys.executable, "-m", "pip", "wheel", "--quiet", "--no-deps", "--wheel-dir", str(directory)]
    built = programs.run([*command, str(places.CHECKOUT)], timeout=BUILD_SECONDS)
    found = list(directory.glob("*.whl"))
    if not built.ok or not found:
        raise LabBroken(said("cannot build the wheel for remote hosts: {words}", words=quoted(built.stderr.strip())))
    return found[0]


def _packed_again(directory: Path) -> Path:
    """The wheel of an installed package, from the files that its record names."""
    files = [each for each in metadata.distribution(NAME).files or () if _is_packed(PurePosixPath(each))]
    (about,) = {each.parts[0] for each in files if each.parts[0].endswith(".dist-info")}
    path = directory / f"{about.removesuffix('.dist-info')}-py3-none-any.whl"
    record = []
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED, strict_timestamps=False) as archive:
        for each in files:
            content = each.read_binary()
            archive.write(str(each.locate()), str(each))  # with its mode: the nodes' scripts have to stay executable
            found = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
            record.append(f"{each},sha256={found},{len(content)}\n")
        archive.writestr(f"{about}/RECORD", "".join([*record, f"{about}/RECORD,,\n"]))
    return path


def _is_packed(path: PurePosixPath) -> bool:
    """Not what the installer made: compiled modules, and commands outside of the packages."""
    made = path.parts[0].endswith(".dist-info") and path.name in _OF_THE_INSTALLER
    return path.parts[0] != ".." and path.suffix != ".pyc" and not made
