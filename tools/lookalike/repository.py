"""Build the signed repository, and serve it on loopback."""

import hashlib
import re
import shutil
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from email.utils import formatdate
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from tempfile import TemporaryDirectory

from lookalike import contents
from lookalike.debs import build_deb, run
from swarmdrill._internal.host import docker_mirror
from swarmdrill._internal.lab.machines.build import releases, sources
from swarmdrill._internal.lab.machines.build.architecture import host_architecture

_KEY_FILE = "gpg"
_ENGINE_PACKAGES = ("docker.io", "docker-cli", "containerd")
_PLUGIN_PACKAGES = ("docker-buildx", "docker-compose")
# Later builds need a newer C library than Debian 12 has, so these come from that suite. Its runc would not do: it is
# built with Go 1.19.8, which raises the limit of open files to the maximum and passes that on to every container.
_BOOKWORM_ENGINE, _BOOKWORM_PACKAGES = "20.10.24", ("tini", "rootlesskit")
# Docker's repository has no 26 for Debian 13.
_SUITES_BY_ENGINE = {contents.OLD: ("bookworm",), contents.NEW: ("bookworm", "trixie")}


def build(root: Path) -> None:
    """Write the repository into a directory. Its key is written last, so it marks a finished build."""
    pools = {suite: root / "dists" / suite / "pool" for suite in contents.DEBIAN_NUMBERS}
    for pool in pools.values():
        shutil.rmtree(pool, ignore_errors=True)
        pool.mkdir(parents=True)
    with TemporaryDirectory() as scratch:
        shared, _ = _unpack(_BOOKWORM_ENGINE, _BOOKWORM_PACKAGES, Path(scratch))
        for engine, suites in _SUITES_BY_ENGINE.items():
            plugins = _PLUGIN_PACKAGES if engine == contents.OLD else ()
            runtimes = ("runc",) if engine == contents.OLD else ()
            programs, versions = _unpack(engine, (*_ENGINE_PACKAGES, *plugins, *runtimes), Path(scratch))
            shared |= {name: programs[name] for name in runtimes}
            for suite, pool in pools.items():
                packages = contents.engine_packages(engine, versions["containerd"], suite) if suite in suites else []
                if plugins:
                    packages += contents.plugin_packages(versions["docker-buildx"], versions["docker-compose"], suite)
                for package in packages:
                    build_deb(package, shared | programs, pool)
    shutil.copy(Path(__file__).with_name("install.sh"), root)
    _sign(root, [_write_index(root, suite) for suite in pools])


def _unpack(engine: str, names: Sequence[str], scratch: Path) -> tuple[dict[str, Path], dict[str, str]]:
    """Unpack packages from an engine's Debian suite. Return their programs, and their upstream versions, by name."""
    directory = scratch / engine
    directory.mkdir()
    sources.open_debian_apt(releases.find_release(engine), scratch).run("apt-get", "download", *names, cwd=directory)
    versions = {}
    for deb in sorted(directory.glob("*.deb")):
        name, version, _ = deb.name.split("_")
        versions[name] = re.split("[-+~]", version)[0]
        run("dpkg-deb", "--extract", deb, directory)
    files = [*directory.glob("usr/*bin/*"), *directory.glob(f"{contents.PLUGINS}/*")]
    return {file.name: file for file in files if file.is_file()}, versions


def _write_index(root: Path, suite: str) -> Path:
    """Write a suite's list of packages, and return its Release file."""
    directory, index = root / "dists" / suite, f"stable/binary-{host_architecture()}/Packages"
    entries = []
    for deb in sorted(directory.glob("pool/*.deb")):
        place = f"Filename: {deb.relative_to(root)}\nSize: {deb.stat().st_size}\nSHA256: {_sha256(deb)}\n"
        entries.append(run("dpkg-deb", "--field", deb) + place)
    (directory / index).parent.mkdir(parents=True, exist_ok=True)
    (directory / index).write_text("\n".join(entries), encoding="utf-8")
    (directory / "Release").write_text(
        f"Origin: Docker\nLabel: Docker CE\nSuite: {suite}\nComponents: stable\nDate: {formatdate(usegmt=True)}\n"
        f"SHA256:\n {_sha256(directory / index)} {(directory / index).stat().st_size} {index}\n",
        encoding="utf-8",
    )
    return directory / "Release"


def _sha256(file: Path) -> str:
    return hashlib.sha256(file.read_bytes()).hexdigest()


def _sign(root: Path, release_files: Sequence[Path]) -> None:
    with TemporaryDirectory() as home:
        gpg = ("gpg", "--batch", "--quiet", "--yes", f"--homedir={home}", "--pinentry-mode=loopback", "--passphrase=")
        try:
            run(*gpg, "--quick-generate-key", "look-alike", "ed25519", "sign", "never")
            for file in release_files:
                run(*gpg, f"--output={file.with_name('InRelease')}", "--clearsign", file)
            run(*gpg, f"--output={root / _KEY_FILE}", "--armor", "--export")
        finally:
            run("gpgconf", f"--homedir={home}", "--kill", "gpg-agent")


@contextmanager
def serving(root: Path, port: int) -> Iterator[dict[str, str]]:
    """Serve the repository, after building it if necessary. Yield the variables that make swarmdrill use it."""
    if not (root / _KEY_FILE).exists():
        build(root)
    with ThreadingHTTPServer(("127.0.0.1", port), partial(SimpleHTTPRequestHandler, directory=root)) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield {
                docker_mirror.URL_VARIABLE: f"http://127.0.0.1:{server.server_port}",
                docker_mirror.KEY_VARIABLE: str(root.resolve() / _KEY_FILE),
            }
        finally:
            server.shutdown()
