"""Builds the guest's disk. Everything slow is installed here, because the guest may be emulated and has no network."""

import hashlib
import json
import re
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path

from fresh import runtimes
from fresh.machine import REPOSITORY
from stock_host import launcher
from stock_host.data_root import DATA_ROOT, add_image, export_image
from swarmdrill._internal.base import trace
from swarmdrill._internal.commands.upgrade.procedure.apt_mirror import download_offered_packages
from swarmdrill._internal.host.host import this_host
from swarmdrill._internal.lab.machines.build import box, releases, rootfs, sandbox
from swarmdrill._internal.lab.machines.containers import image

# Debian 13's.
ENGINE = "26.1.5"
NEWER_ENGINE = "28.5.2"
# What `upgrade` would download into the state directory.
UPGRADE_PACKAGES = "/srv/engines"
# The guest cannot build the Dockerfile, so the action gets this image, which has that file's label and environment.
ACTION_IMAGE = "swarmdrill/stock-host:action"
VENV = "/opt/swarmdrill"
SOURCE = "/srv/swarmdrill"
# The image of the load-balanced drill. It is an archive, because the guest cannot save what `add_image` adds.
REDIS_IMAGE, REDIS_ARCHIVE = "cases/redis:1", "/srv/redis.tar"
# Logs appear as they are written, and pytest does not recompile its plugins under emulation.
ENVIRONMENT = ("LANG=C.UTF-8", "PYTHONUNBUFFERED=1", "PYTEST_ADDOPTS=--assert=plain")
_RECIPE = rootfs.Recipe(
    (
        *box.PACKAGES,
        *("apparmor", "dbus", "openssh-server", "procps", "sudo", "systemd-sysv"),
        *("ca-certificates", "git"),
        *("docker-cli", "docker.io", "iproute2", "iptables", "mmdebstrap", "uidmap", "vagrant"),
    ),
    overlays=("machine",),
    hooks=("machine-build",),
)
_CONFIGURE = f"""
useradd --create-home --shell /bin/bash --groups docker user
echo 'user ALL=(ALL:ALL) NOPASSWD: ALL' > /etc/sudoers.d/user
# Debian's Docker loads br_netfilter when it starts, so leave that to setup.
systemctl --quiet disable docker.service docker.socket
systemctl --quiet mask timers.target getty.target systemd-networkd-wait-online.service
echo stock > /etc/hostname
echo '127.0.0.1 localhost' > /etc/hosts
echo 'nameserver 127.0.0.1' > /etc/resolv.conf
: > /etc/machine-id
rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*
printf '[global]\\nno-index = true\\nfind-links = /srv/wheels\\n' > /etc/pip.conf
/usr/local/bin/python3 -m venv {VENV}
{VENV}/bin/pip install --quiet "$@"
"""
_CLONE = f"""
cp -r {SOURCE} {launcher.CLONE}
{VENV}/bin/python -m compileall -q {launcher.CLONE}/harness
chown -R user: {launcher.CLONE}
ln -s {launcher.CLONE}/container/swarmdrill /usr/local/bin
"""
_DPKG_STATUS = "/var/lib/dpkg/status"
# The action's container has none of these.
_HOST_ONLY = ("usr/lib/modules", "usr/sbin/modprobe", "usr/sbin/apparmor_parser")


def build(directory: Path) -> None:
    """Write `disk`, `vmlinuz` and `initrd` for the working tree's tracked files. Raises LabBroken."""
    node = image.ensure_image(releases.find_release(ENGINE), this_host())
    # Both take the build lock themselves.
    base, package_caches = _base(directory), _download_upgrade_packages(node)
    with sandbox.build_lock() as scratch, trace.phase("build the guest's disk"):
        root, container, node_root = scratch / "root", scratch / "container", scratch / "node"
        node_config = export_image(node, node_root)
        sandbox.run(["cp", "--archive", "--link", str(base), str(root)])
        copy = 'mkdir "$2" && cd "$1" && git ls-files -z | xargs -0 cp -P --parents --target-directory="$2"'
        sandbox.run(["sh", "-c", copy, "sh", str(REPOSITORY), f"{root}{SOURCE}"])
        _chroot(root, f"cp -r {SOURCE} /tmp/source; {VENV}/bin/pip install --quiet /tmp/source; rm -r /tmp/source")
        sandbox.run(["cp", "--archive", "--link", str(root), str(container)])
        _chroot(root, _CLONE)
        for data in (root / DATA_ROOT, container / DATA_ROOT, launcher.install(root, scratch)):
            add_image(data, node, node_root, node_config)
        _save_redis_image(f"{root}{REDIS_ARCHIVE}")
        for cache in package_caches:
            shutil.copytree(cache, Path(f"{root}{UPGRADE_PACKAGES}", cache.name))
        _chroot(root, f"chown -R user: {UPGRADE_PACKAGES}")
        sandbox.run(["rm", "-r", *(str(container / each) for each in _HOST_ONLY)])
        configuration = {"Env": ENVIRONMENT, "Labels": {"swarmdrill.installed": "true"}}
        add_image(root / DATA_ROOT, ACTION_IMAGE, container, json.dumps(configuration))
        (directory / "disk").unlink(missing_ok=True)
        options = ("-q", "-t", "ext4", "-O", "^has_journal", "-d", str(root))
        sandbox.run(["mke2fs", *options, str(directory / "disk"), "24G"])
    for name in ("vmlinuz", "initrd"):
        shutil.copy(base / "boot" / name, directory)


def _save_redis_image(archive: str) -> None:
    host = this_host()
    if not host.docker("images", "--quiet", REDIS_IMAGE):
        sandbox.run([str(REPOSITORY / "tools/nightly/databases/images/build"), "redis"])
    host.docker("save", f"--output={archive}", REDIS_IMAGE)
    Path(archive).chmod(0o644)


def _download_upgrade_packages(node_image: str) -> set[Path]:
    """Return the state directory's caches of the packages."""
    old, new = releases.find_release(ENGINE), releases.find_release(NEWER_ENGINE)
    command = this_host().docker_command("run", "--rm", "--network=none", "--entrypoint=cat", node_image, _DPKG_STATUS)
    dpkg_status = subprocess.check_output(command, encoding="utf-8")  # not stripped, since the cache's key has it
    return {file.parent for file in download_offered_packages(old, new, dpkg_status)}


def _base(directory: Path) -> Path:
    """Return Debian with all of swarmdrill's dependencies. It is cached until its inputs change."""
    lock = (REPOSITORY / "requirements.lock").read_text(encoding="utf-8")
    project = tomllib.loads((REPOSITORY / "pyproject.toml").read_text(encoding="utf-8"))
    dependencies = project["project"]["dependencies"]
    files = [*rootfs.NODES_DIRECTORY.glob("machine-*"), *rootfs.NODES_DIRECTORY.glob("machine/**/*")]
    files.append(Path(runtimes.__file__))
    inputs = (_RECIPE.packages, _CONFIGURE, lock, dependencies, [f.read_bytes() for f in sorted(files) if f.is_file()])
    base = directory / f"base-{hashlib.sha256(repr(inputs).encode()).hexdigest()[:12]}"
    if base.exists():
        return base
    for outdated in directory.glob("base-*"):
        shutil.rmtree(outdated)
    with sandbox.build_lock() as scratch, trace.phase("build Debian 13 for the guest"):
        root, constraints = scratch / "root", scratch / "constraints.txt"
        constraints.write_text("\n".join(re.findall(r"^(\w.*) \\$", lock, re.MULTILINE)), encoding="utf-8")
        download = (
            sys.executable,
            "-m",
            "pip",
            "download",
            f"--python-version={runtimes.PYTHON}",
            "--only-binary=:all:",
        )
        wanted = (*dependencies, *project["build-system"]["requires"])
        sandbox.run([*download, f"--constraint={constraints}", f"--dest={root}/srv/wheels", *wanted])
        rootfs.bootstrap(releases.find_release(ENGINE), _RECIPE, scratch / "root.tar")
        sandbox.run(["tar", "--numeric-owner", "-C", str(root), "-xf", str(scratch / "root.tar")])
        runtimes.install(root, scratch / "cache")
        _chroot(root, _CONFIGURE, *dependencies)
        root.rename(base)
    return base


def _chroot(root: Path, script: str, *arguments: str) -> None:
    clean = ("/usr/bin/env", "-i", "PATH=/usr/sbin:/usr/bin")
    sandbox.run(["chroot", str(root), *clean, "sh", "-euc", script, "sh", *arguments])
