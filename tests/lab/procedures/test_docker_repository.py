"""Installing an engine version outside the catalogue, from a signed local repository laid out like Docker's.

This tests the packaging, not Docker 29: the programs are Debian's 20.10.24 with another version string.
"""

import json
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from product.apt_repository import run, serve
from product.checkout import PROVIDER
from product.running import Product
from swarmdrill._internal.host import docker_mirror
from swarmdrill._internal.host.host import this_host
from swarmdrill._internal.lab.machines.build import packages, releases, rootfs, sandbox, sources
from swarmdrill._internal.lab.machines.containers import image, oci_rootfs

pytestmark = [
    pytest.mark.nightly,
    pytest.mark.skipif(PROVIDER != "docker", reason="it would build two boxes"),
]
REAL_VERSION = "20.10.24"
FAKE_VERSION = "29.1.3"  # the version that the repackaged programs report
VERSION_SUFFIX = "-1~debian.12~bookworm"
TIMEOUT_SECONDS = 1800
# Each package's version, programs and units.
PACKAGE_CONTENTS = {
    "docker-ce": (f"5:{FAKE_VERSION}", ("dockerd", "docker-proxy", "docker-init"), ("docker.socket", "docker.service")),
    "docker-ce-cli": (f"5:{FAKE_VERSION}", ("docker",), ()),
    "containerd.io": ("2.2.1", ("containerd", "containerd-shim-runc-v2", "ctr", "runc"), ("containerd.service",)),
}
# A package's post-installation script, with the commands that debhelper generates for systemd units.
POSTINST = """#!/bin/sh -e
groupadd --system --force docker
deb-systemd-helper unmask {units}
deb-systemd-helper enable {units}
[ -d /run/systemd/system ] || exit 0
systemctl daemon-reload
deb-systemd-invoke start {units} || true
"""


def write_file(file: Path, content: bytes, mode: int = 0o755) -> None:
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_bytes(content)
    file.chmod(mode)


@pytest.fixture(scope="module")
def mirror(tmp_path_factory):
    """Serve Debian's programs, repackaged as Docker's, from a local repository. Yield the variables that select it."""
    directory = tmp_path_factory.mktemp("packages")
    for each in packages.download_engine_packages(releases.find_release(REAL_VERSION)):
        run("dpkg-deb", "--extract", each, directory / "debian")
    with serve() as repository, pytest.MonkeyPatch.context() as patch:
        for name, (version, programs, units) in PACKAGE_CONTENTS.items():
            for program in programs:
                content = next(directory.glob(f"debian/usr/*bin/{program}")).read_bytes()
                renamed = content.replace(f"{REAL_VERSION}+dfsg1".encode(), f"{FAKE_VERSION}+renamed".encode())
                write_file(directory / name / "usr/bin" / program, renamed)
            for unit in units:
                content = (rootfs.NODES_DIRECTORY / "programs/usr/lib/systemd/system" / unit).read_bytes()
                content = content.replace(b"/usr/sbin/", b"/usr/bin/")
                write_file(directory / name / "lib/systemd/system" / unit, content, mode=0o644)
            if units:
                write_file(directory / name / "DEBIAN/postinst", POSTINST.format(units=" ".join(units)).encode())
            repository.add("bookworm", name, version + VERSION_SUFFIX, directory / name)
        # Also offer newer, empty packages. A node that installs the newest version by mistake then has no Docker.
        for name in ("docker-ce", "docker-ce-cli"):
            repository.add("bookworm", name, f"5:29.2.0{VERSION_SUFFIX}")
        repository.publish("bookworm", "stable")
        # As on Ubuntu, apt knows no Debian mirror. The proxy keeps a bug from reaching Docker's real host.
        (directory / "apt.conf").write_text(
            'Dir::Etc::SourceList "/dev/null"; Dir::Etc::SourceParts "-"; Dir::Cache "";\n'
            f'Acquire::https::Proxy::download.docker.com "{repository.url}";\n'
        )
        variables = {
            docker_mirror.URL_VARIABLE: repository.url,
            docker_mirror.KEY_VARIABLE: str(repository.key),
            "APT_CONFIG": str(directory / "apt.conf"),
        }
        for name, value in variables.items():
            patch.setenv(name, value)
        yield variables
        # Remove the image and the downloads that the tests cached for the fake version.
        release = releases.find_release(FAKE_VERSION)
        run("docker", "image", "rm", "--force", image.node_image_tag(release))
        shutil.rmtree(packages.download_engine_packages(release)[0].parent)
        (releases.engines_directory() / "from-docker" / FAKE_VERSION).unlink(missing_ok=True)


def test_engine_is_installed_from_the_repository_by_its_version_alone(product: Product, mirror: dict[str, str]) -> None:
    options = (
        "--scenario=full-flow",
        "--managers=1",
        f"--engine={FAKE_VERSION}",
        f"--reports-dir={product.tmp_path}/reports",
    )
    process = product.swarmdrill("scenarios", *options, seconds=TIMEOUT_SECONDS, **mirror)
    assert process.returncode == 0, process.stdout + process.stderr
    (file,) = product.tmp_path.glob("reports/results/*.json")
    assert json.loads(file.read_bytes())["run"]["nodes"][FAKE_VERSION].startswith("sha256:")


@pytest.mark.usefixtures("mirror")
def test_a_base_image_gets_the_repository_and_its_key(tmp_path: Path) -> None:
    base = "swarmdrill-test-base:12"
    keyring = f"--keyring={sources.debian_keyring()}"
    run("mmdebstrap", "--quiet", "--variant=apt", keyring, "bookworm", tmp_path / "base.tar", sources.default_mirror())
    run("docker", "import", tmp_path / "base.tar", base)
    try:
        with sandbox.build_lock() as scratch:
            release = sources.locate_sources(replace(releases.find_release(FAKE_VERSION), base=base), scratch)
            recipe = rootfs.Recipe(packages=(), overlays=("common",)).with_engine(release)
            oci_rootfs.bootstrap(this_host(), release, recipe, tmp_path / "node.tar")
    finally:
        run("docker", "image", "rm", base)
    installed = run("tar", "-xOf", tmp_path / "node.tar", "--wildcards", "*var/lib/dpkg/status")
    assert installed.count(f"Version: 5:{FAKE_VERSION}{VERSION_SUFFIX}") == 2  # docker-ce and docker-ce-cli
    assert "Package: ca-certificates" in installed


def test_debians_packages_are_upgraded_in_place_and_rolled_back(product: Product, mirror: dict[str, str]) -> None:
    options = (f"--from={REAL_VERSION}", f"--to={FAKE_VERSION}", f"--reports-dir={product.tmp_path}/reports")
    process = product.swarmdrill("upgrade", *options, seconds=TIMEOUT_SECONDS, **mirror)
    assert process.returncode == 0, process.stdout + process.stderr
    report = json.loads((product.tmp_path / "reports" / "upgrade.json").read_bytes())
    # `exchanged` says why a node was replaced, and `way_back` lists the tested rollbacks: a downgrade alone
    # ("engines"), and a downgrade with a restore ("backup").
    assert {step["exchanged"] for step in report["steps"]} == {""}
    assert [(rollback["way"], rollback["works"]) for rollback in report["way_back"]] == [
        ("engines", True),
        ("backup", True),
    ]
