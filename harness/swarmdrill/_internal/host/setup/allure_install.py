"""Install Allure, which generates the HTML report, from its npm lock file."""

import hashlib
import shutil
from pathlib import Path

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.host.setup import steps
from swarmdrill._internal.host.tools import ToolStatus, extract_version

SOURCE_DIRECTORY = Path(__file__).parents[2] / "reports" / "allure" / "generator"
TARGET_SUBDIRECTORY = "allure"  # of the state directory
STAMP_FILE = "stamp"  # holds the installed version and its `fingerprint`
_EXECUTABLE = "node_modules/.bin/allure"
_NPM_FILES = ("package.json", "package-lock.json")
# By default, npm waits 70 s between its three attempts at each package, so a host without a registry waits for minutes.
_RETRY_OPTIONS = ("--fetch-retry-mintimeout=1000", "--fetch-retry-maxtimeout=3000")
_INSTALL_SECONDS = 600
_VERSION_QUERY_SECONDS = 60


def fingerprint(source: Path = SOURCE_DIRECTORY) -> str:
    return hashlib.sha256(b"".join((source / name).read_bytes() for name in _NPM_FILES)).hexdigest()


def check_allure(source: Path = SOURCE_DIRECTORY, target: Path | None = None) -> ToolStatus:
    """Check that Allure is installed and up to date. Its version is read from a stamp file, as running it is slow."""
    target = target or locations.tool_path(TARGET_SUBDIRECTORY)
    stamp = target / STAMP_FILE
    if not (target / _EXECUTABLE).exists() or not stamp.exists():
        return ToolStatus(problem=message("the Allure generator is not installed"))
    version, _, installed_fingerprint = stamp.read_text(encoding="utf-8").partition(" ")
    if installed_fingerprint != fingerprint(source):
        return ToolStatus(version, message("the Allure generator is older than its lock file"))
    return ToolStatus(version)


def install(source: Path = SOURCE_DIRECTORY, target: Path | None = None) -> None:
    """Install the generator into `target` and run it once. Raises StepFailed."""
    target = target or locations.tool_path(TARGET_SUBDIRECTORY)
    target.mkdir(parents=True, exist_ok=True)
    (target / STAMP_FILE).unlink(missing_ok=True)
    for name in _NPM_FILES:
        shutil.copyfile(source / name, target / name)
    # The reports need no install scripts, and skipping them removes a source of failures.
    options = ("--prefix", str(target), "--no-audit", "--no-fund", "--ignore-scripts")
    with steps.step("install the Allure generator"):
        steps.run(["npm", "ci", *options, *_RETRY_OPTIONS], timeout=_INSTALL_SECONDS)
        output = steps.run([str(target / _EXECUTABLE), "--version"], timeout=_VERSION_QUERY_SECONDS)
    (target / STAMP_FILE).write_text(f"{extract_version(output) or 'unknown'} {fingerprint(source)}", encoding="utf-8")
