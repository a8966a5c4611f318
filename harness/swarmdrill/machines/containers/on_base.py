"""Root file systems made by `docker build` from an OCI image of Debian: for hosts that have no mmdebstrap."""

import re
import shlex
import shutil
import tempfile
from pathlib import Path
from secrets import token_hex
from urllib.parse import unquote

from swarmdrill.base.programs import CALL_SECONDS
from swarmdrill.host.host import Host
from swarmdrill.machines.build import rootfs, sandbox
from swarmdrill.machines.build.releases import EngineRelease

# Hooks work on a root directory that they do not run in: one removes nearly every program.
_MADE = "/made"
_GIVEN = "/tmp/given"


def bootstrap(host: Host, release: EngineRelease, recipe: rootfs.Recipe, target: Path) -> None:
    """Make the root file system `target`, a tar, as `rootfs.bootstrap` does; packages are from the base's own sources.

    Nothing of it stays on the engine. Raises LabBroken with the end of what the build said.
    """
    context, name = Path(tempfile.mkdtemp(dir=target.parent)), f"swarmdrill-build-{token_hex(6)}"
    _give(release, recipe, context / "given")
    script = " && ".join(_commands(release, recipe))
    (context / "Dockerfile").write_text(f"FROM {release.base}\nCOPY given {_GIVEN}\nRUN {script}\n", encoding="utf-8")
    try:
        # On the host's network, its mirrors and proxies are reached as it reaches them.
        sandbox.run(host.docker_command("build", "--force-rm", "--network=host", f"--tag={name}", str(context)))
        host.docker("create", f"--name={name}", name, "true")
        copy = shlex.join(host.docker_command("cp", f"{name}:{_MADE}/.", "-"))
        sandbox.run(["sh", "-c", f"{copy} > {shlex.quote(str(target))}"])
    finally:
        for kind in ("container", "image"):
            host.run(host.docker_command(kind, "rm", "--force", name), timeout=CALL_SECONDS)


def _give(release: EngineRelease, recipe: rootfs.Recipe, given: Path) -> None:
    """Copy what the build needs of this host: in `before` what apt needs, in `over` what is laid over the packages."""
    files = {given / "hooks" / hook: rootfs.NODES / hook for hook in recipe.hooks}
    files |= {given / "debs" / each.name: each for each in recipe.debs}
    if key := re.search(r"signed-by=/([^\s\]]+)", release.repository):
        files[given / "before" / unquote(key[1])] = Path("/", unquote(key[1]))
    for to, file in files.items():
        to.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(file, to)
    for overlay in recipe.overlays:
        shutil.copytree(rootfs.NODES / overlay, given / "over", dirs_exist_ok=True)
    if recipe.programs:
        shutil.copytree(recipe.programs, given / "over" / "usr" / "bin", dirs_exist_ok=True)
    (given / "before").mkdir(exist_ok=True)
    rootfs.open_to_all(given)


def _commands(release: EngineRelease, recipe: rootfs.Recipe) -> list[str]:
    late = ["--option=Acquire::Check-Valid-Until=false"] if release.expired_release_ok else []
    packages = [*recipe.packages, *(f"{_GIVEN}/debs/{each.name}" for each in recipe.debs)]
    # The image keeps services from starting, which is right for the build alone.
    unwanted = " ".join(f"{_MADE}/{path}" for path in (*rootfs.UNREAD, *rootfs.CACHES, "usr/sbin/policy-rc.d"))
    update = shlex.join(["apt-get", "--quiet", *late, "update"])
    install = "apt-get --quiet --yes --no-install-recommends install"
    # Debian's images have no certificates, so they cannot read an HTTPS repository at first.
    add_repository = [
        update,
        f"{install} ca-certificates",
        f"echo {shlex.quote(release.repository)} > /{rootfs.SOURCES}",
    ]
    return [
        "export DEBIAN_FRONTEND=noninteractive",
        f"cp -R {_GIVEN}/before/. /",
        *(add_repository if release.repository else []),
        update,
        f"{install} {shlex.join(packages)}",
        f"mkdir {_MADE}",
        f"tar --create --one-file-system --exclude=.{_MADE} --exclude=.{_GIVEN} --directory=/ . | tar -xC {_MADE}",
        f"cp -R {_GIVEN}/over/. {_MADE}",
        *(f"{_GIVEN}/hooks/{hook} {_MADE}" for hook in recipe.hooks),
        f"rm -rf {unwanted} {_MADE}/dev/* {_MADE}/.dockerenv",
    ]
