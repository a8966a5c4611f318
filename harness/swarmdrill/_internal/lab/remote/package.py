"""Package the running swarmdrill for remote hosts: a wheel, pinned dependencies, and a digest to compare them."""

import base64
import hashlib
import re
import sys
import zipfile
from functools import cache
from importlib import metadata
from pathlib import Path, PurePosixPath

from swarmdrill._internal.base import locations, programs
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message, quoted
from swarmdrill._internal.host import facts

DISTRIBUTION_NAME = "swarmdrill"
BUILD_SECONDS = 300
# The files that pip adds when it installs a package (PyPA, "Recording installed projects").
_INSTALLER_FILES = ("INSTALLER", "RECORD", "REQUESTED", "direct_url.json")
# Code (scripts may have no suffix) and the data files that affect a run: claims, stacks, procedures and durations.
_HASHED_FILES = re.compile(r"[\w-]+|\w.*\.(py|rb|service|cfg|toml|json|yaml)")
# Every file in this directory of the package counts too, whatever its suffix, because nodes are built from them.
_NODE_FILES = Path("_internal", "lab", "machines", "nodes")


@cache
def digest() -> str:
    """Return a digest of the code, data and dependency versions, to check that two hosts run the same tests."""
    hasher = hashlib.sha256()
    for root in (locations.PACKAGE_DIRECTORY, locations.scenarios_directory()):
        files = {path for path in root.rglob("*") if _HASHED_FILES.fullmatch(path.name)}
        files |= {path for path in (root / _NODE_FILES).rglob("*") if path.suffix != ".pyc"}
        for path in sorted(filter(Path.is_file, files)):
            name = path.relative_to(root).as_posix()
            # A wheel has the scenarios inside the package; they are hashed under the second root.
            # No run uses the examples or the manual.
            if not name.startswith(("scenarios/", "examples/", "docs/")):
                hasher.update(f"{name}\0".encode() + path.read_bytes())
    hasher.update(repr(sorted(facts.dependency_versions().items())).encode())
    return hasher.hexdigest()[:16]


def pinned_constraints() -> str:
    installed = {each.name.lower(): each.version for each in metadata.distributions() if each.name}
    return "".join(f"{name}=={version}\n" for name, version in sorted(installed.items()) if name != DISTRIBUTION_NAME)


def build_wheel(directory: Path) -> Path:
    """Write a wheel of the running swarmdrill into `directory` and return its path. Raises LabBroken."""
    if locations.CHECKOUT is None:
        return _repack_installed(directory)
    command = [sys.executable, "-m", "pip", "wheel", "--quiet", "--no-deps", "--wheel-dir", str(directory)]
    result = programs.run([*command, str(locations.CHECKOUT)], timeout=BUILD_SECONDS)
    wheels = list(directory.glob("*.whl"))
    if not result.ok or not wheels:
        problem = message("cannot build the wheel for remote hosts: {words}", words=quoted(result.stderr.strip()))
        raise LabBroken(problem)
    return wheels[0]


def _repack_installed(directory: Path) -> Path:
    """Rebuild the wheel of the installed package from the files in its RECORD."""
    installed = metadata.distribution(DISTRIBUTION_NAME).files or ()
    files = [each for each in installed if _belongs_in_wheel(PurePosixPath(each))]
    (dist_info,) = {each.parts[0] for each in files if each.parts[0].endswith(".dist-info")}
    path = directory / f"{dist_info.removesuffix('.dist-info')}-py3-none-any.whl"
    record_lines = []
    with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED, strict_timestamps=False) as archive:
        for each in files:
            content = each.read_binary()
            archive.write(str(each.locate()), str(each))  # keeps the mode: the nodes' scripts must stay executable
            checksum = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).rstrip(b"=").decode()
            record_lines.append(f"{each},sha256={checksum},{len(content)}\n")
        archive.writestr(f"{dist_info}/RECORD", "".join([*record_lines, f"{dist_info}/RECORD,,\n"]))
    return path


def _belongs_in_wheel(path: PurePosixPath) -> bool:
    """Whether a file came from the wheel, unlike pip's metadata, compiled modules and console scripts."""
    is_installer_file = path.parts[0].endswith(".dist-info") and path.name in _INSTALLER_FILES
    return path.parts[0] != ".." and path.suffix != ".pyc" and not is_installer_file
