"""Engines that are in no catalogue: packages or programs that somebody has as files, and engines on another base.

Each gets a name that says what went in, `28.5.2+3fa9c1d2e4b7`, and a directory of that name below the state directory,
with a catalogue of one entry and a copy of its files. From then on it is asked for by that name, by any process.
"""

import hashlib
import json
import re
import shutil
import tarfile
import tempfile
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from swarmdrill.base import programs
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.machines.build import releases
from swarmdrill.machines.build.architecture import host_architecture

# Of files that do not say for which Debian they are, and are of no version of the catalogue.
USUAL_SUITE = "trixie"
_FILES = "files"
# Debian policy, 5.6.1: NAME_VERSION_ARCHITECTURE.deb. apt writes the colon of an epoch as %3a.
_ENGINE_PACKAGE = re.compile(r"(?:docker-ce|docker\.io|moby-engine)_(?:\d+(?:%3a|:))?(\d+\.\d+\.\d+).*\.deb")
_SUITE = re.compile(r"~(bullseye|bookworm|trixie|forky)")
_VERSION = re.compile(r"\d+\.\d+\.\d+")
# Debian's names for `e_machine` of elf(5).
_OF_PROGRAMS = {62: "amd64", 183: "arm64", 40: "armhf", 21: "ppc64el", 22: "s390x", 243: "riscv64"}
_AR = b"!<arch>\n"
_NEEDED = ("dockerd", "docker", "containerd", "runc")


def adopt(named: str | Path, base: str = "", base_id: str = "") -> str:
    """The name of an engine: that of a catalogue as it is, or a new one for files, and for any engine on a `base`.

    Args:
        named: a name, or the path of a directory of .deb files, or of a directory or tar archive of static binaries.
        base: an OCI image of Debian that its machines are made from, by its name; `base_id` is that image's id.

    Raises:
        UsageProblem: it is no engine, or none for this host.
    """
    if isinstance(named, str) and releases.release(named).base == base:
        return named
    releases.adopted().mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="new-", dir=releases.adopted()) as scratch:
        made = Path(scratch) / "engine"
        (made / _FILES).mkdir(parents=True)
        files = made / _FILES
        version, entry = _of_files(named, files) if isinstance(named, Path) else _of_release(named, files)
        entry = {**entry, **({"base": base} if base else {})}
        went_in = [releases.digest_of(files), base_id, {**entry, "origin": ""}]
        name = f"{version}+{hashlib.sha256(json.dumps(went_in).encode()).hexdigest()[:12]}"
        lines = [f'[engine."{name}"]', *(f"{key} = {json.dumps(value)}" for key, value in entry.items())]
        (made / releases.OWN).write_text("\n".join([*lines, ""]), encoding="utf-8")
        try:
            made.rename(releases.adopted() / name)
        except OSError:
            # An earlier or concurrent run may have adopted the same files.
            if not (releases.adopted() / name).is_dir():
                raise
    return name


def require_for_this_host(release: releases.EngineRelease) -> None:
    """Raise UsageProblem where the files that a catalogue names for it are of another architecture."""
    if release.files:
        _require_files(release.files, release.files)


def _of_release(name: str, files: Path) -> tuple[str, Mapping[str, object]]:
    """The version and the entry of one that has a name; what it has as `files` is copied."""
    known = releases.release(name)
    if known.files:
        _copy(known.files, files)
    entry = {"suite": known.suite, "packages": known.packages, "expired_release_ok": known.expired_release_ok}
    more = {"repository": known.repository, _FILES: _FILES if known.files else "", "origin": known.source}
    return known.version, {**entry, **{key: value for key, value in more.items() if value}}


def _of_files(path: Path, files: Path) -> tuple[str, Mapping[str, object]]:
    """The version and the entry of a directory or an archive, whose content is copied to `files`."""
    _copy(path, files)
    _require_files(path, files)
    debs = sorted(files.glob("*.deb"))
    version = _of_packages(path, debs) if debs else _of_programs(path, files)
    usual = releases.releases().get(version)
    said_so = _SUITE.search(" ".join(each.name for each in debs))
    suite = said_so[1] if said_so else usual.suite if usual else USUAL_SUITE
    late = any(each.expired_release_ok for each in releases.releases().values() if each.suite == suite)
    return version, {"suite": suite, "expired_release_ok": late, _FILES: _FILES, "origin": path.name}


def _copy(path: Path, to: Path) -> None:
    """The plain files of a directory, or those of an archive without their directories."""
    if path.is_dir():
        for file in filter(Path.is_file, path.iterdir()):
            shutil.copy(file, to)
        return
    try:
        with tarfile.open(path) as archive:
            for member in archive:
                if member.isreg() and (content := archive.extractfile(member)):
                    with (to / Path(member.name).name).open("wb") as copy:
                        shutil.copyfileobj(content, copy)
                    Path(copy.name).chmod(0o755)
    except (OSError, EOFError, tarfile.TarError):
        raise UsageProblem(said("{path} is neither a directory nor a complete tar archive", path=path)) from None


def _of_packages(path: Path, debs: list[Path]) -> str:
    """The version of the engine among packages, by their names."""
    versions = [found[1] for each in debs if (found := _ENGINE_PACKAGE.fullmatch(each.name))]
    if len(versions) != 1:
        text = said("{path} has {number} engine packages (docker-ce, docker.io)", path=path, number=len(versions))
        raise UsageProblem(said("{problem}: expected exactly one", problem=text))
    return str(versions[0])


def _of_programs(path: Path, files: Path) -> str:
    """The version of the engine among programs: by its own word, or by their name where it does not run here."""
    told = ""
    with suppress(OSError):
        ended = programs.run([files / "dockerd", "--version"], timeout=programs.CALL_SECONDS)
        told = ended.stdout if ended.ok else ""
    if not (version := _VERSION.search(told) or _VERSION.search(path.name)):
        raise UsageProblem(
            said(
                "cannot run dockerd from {path} to detect its version: rename the directory or archive to "
                "docker-VERSION",
                path=path,
            )
        )
    return version[0]


def _require_files(path: Path, files: Path) -> None:
    """They are packages or programs for this host; the user knows them as `path`."""
    debs = sorted(files.glob("*.deb"))
    for each in debs:
        with each.open("rb") as package:
            if package.read(len(_AR)) != _AR or "ubuntu" in each.name:
                raise UsageProblem(said("{file} is not a Debian package", file=path / each.name))
        _require_architecture(path / each.name, each.stem.rpartition("_")[2])
    if debs:
        return
    if missing := [name for name in _NEEDED if not (files / name).is_file()]:
        raise UsageProblem(said("{path} has no .deb files, and no {programs:,}", path=path, programs=missing))
    with (files / "dockerd").open("rb") as program:
        head = program.read(20)
    number = int.from_bytes(head[18:], "big" if head[5:6] == b"\2" else "little")
    _require_architecture(path / "dockerd", _OF_PROGRAMS.get(number, "?") if head.startswith(b"\x7fELF") else "?")


def _require_architecture(file: Path, found: str) -> None:
    here = host_architecture()
    if found not in (here, "all"):
        raise UsageProblem(
            said(
                "{file} is built for {found}, but this host's architecture is {here}", file=file, found=found, here=here
            )
        )
