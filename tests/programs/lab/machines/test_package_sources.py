"""Selection of an engine's package source, with the real apt and signed repositories on loopback.

An engine is either docker-ce from Docker's repository, or docker.io from a Debian suite. A Debian mirror has only a
suite's current version, so an older one must come from a dated archive: a snapshot of the mirror.
"""

import shutil
import socket
from dataclasses import replace
from itertools import product
from pathlib import Path
from urllib.parse import unquote

import pytest

from product.apt_repository import run, serve
from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.cli.upgrade.builds import choose_builds
from swarmdrill._internal.commands.upgrade.request import UpgradeRequest
from swarmdrill._internal.host import docker_mirror, tools
from swarmdrill._internal.lab.machines.build import docker_repository, packages, releases, rootfs, sandbox, sources
from swarmdrill._internal.lab.machines.build.sources import default_mirror

pytestmark = pytest.mark.skipif(not all(map(shutil.which, ("apt-get", "gpg"))), reason="needs apt and gpg")
BOOKWORM_SUFFIX = "-1~debian.12~bookworm"
DOCKER_KEY_FINGERPRINT = "9DC858229FC7DD38854AE2D88D81803C0EBFCD88"
SNAPSHOT_ID = "20050101T000000Z"
EMPTY_RECIPE = rootfs.Recipe(packages=(), overlays=())


@pytest.fixture(scope="module")
def repositories():
    """Serve fake Docker and Debian repositories at one address, and an expired snapshot of Debian at `/dated`.

    Debian's suite forky has Docker 29.4.0 on the mirror, but 28.5.2 in the snapshot. The suite `removed` exists only in
    the snapshot.
    """
    with serve() as repository:
        for name in ("docker-ce", "docker-ce-cli"):
            repository.add("bullseye", name, "5:20.10.17~3-0~debian-bullseye")
            for version in ("27.5.1", "29.1.3", "29.1.30"):
                repository.add("bookworm", name, f"5:{version}{BOOKWORM_SUFFIX}")
        for suite in ("bullseye", "bookworm"):
            for version in ("1.6.4-1", "1.7.27-1", "2.2.1-1"):
                repository.add(suite, "containerd.io", version)
            repository.publish(suite, "stable")
        # The snapshot is a second directory with the same signing key. The symlink serves it at `/dated`.
        snapshot = replace(repository, root=repository.root.with_name("dated"))
        for name in ("dated", SNAPSHOT_ID):
            (repository.root / name).symlink_to(snapshot.root)
        for suite, version in (("trixie", "26.1.5"), ("forky", "29.4.0")):
            repository.add(suite, "docker.io", f"{version}+dfsg1-2")
            repository.publish(suite, "main", "")
        for suite in ("forky", "removed"):
            snapshot.add(suite, "docker.io", "28.5.2+dfsg1-2")
            snapshot.publish(suite, "main", "Valid-Until: Sat, 01 Jan 2005 00:00:00 UTC\n")
        yield repository


@pytest.fixture(autouse=True)
def _host_without_debians_sources(repositories, tmp_path, monkeypatch):
    """Hide the host's apt sources, and use the fake repositories and their signing key instead."""
    (tmp_path / "apt.conf").write_text('Dir::Etc::SourceList "/dev/null"; Dir::Etc::SourceParts "-"; Dir::Cache "";')
    monkeypatch.setenv("APT_CONFIG", str(tmp_path / "apt.conf"))
    monkeypatch.setenv(docker_mirror.URL_VARIABLE, repositories.url)
    monkeypatch.setenv(docker_mirror.KEY_VARIABLE, str(repositories.key))
    monkeypatch.setattr(sources, "default_mirror", lambda: repositories.url)
    monkeypatch.setattr(tools, "DEBIAN_KEYRING", repositories.key)
    monkeypatch.setattr(locations, "state_directory", lambda: tmp_path)
    # The quote and the non-ASCII letter test the quoting of this path.
    monkeypatch.setattr(sandbox, "mmdebstrap_directory", lambda: repositories.root.with_name("Jürgen's"))
    assert sources.configured_debian_mirror() == []


@pytest.fixture
def refusing_url():
    """Yield the URL of a loopback port that refuses connections."""
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{bound.getsockname()[1]}"


def download_versions(release):
    """Download the release's packages, and return their versions by package name."""
    versions = {}
    for deb in packages.download_engine_packages(release):
        package, version, *_ = unquote(deb.name).split("_")  # PACKAGE_VERSION_ARCHITECTURE.deb
        versions[package] = version
    return versions


def debian_release(version, suite, archive=""):
    """Return a release of Debian's docker.io. `archive` is the URL to fall back to if the mirror lacks the version."""
    return releases.EngineRelease(
        version, suite, packages=("docker.io",), expired_release_ok=False, name=version, archive=archive
    )


@pytest.mark.parametrize(
    ("version", "suffix", "containerd"),
    [
        ("29.1.3", BOOKWORM_SUFFIX, "2.2.1-1"),
        ("27.5.1", BOOKWORM_SUFFIX, "1.7.27-1"),
        ("20.10.17", "~3-0~debian-bullseye", "1.7.27-1"),
    ],
)
def test_exactly_the_requested_version_is_downloaded(version, suffix, containerd):
    """29.1.30 must not pass for 29.1.3. Docker 29 gets the newest containerd, and older versions the newest 1.x."""
    pinned = dict.fromkeys(("docker-ce", "docker-ce-cli"), f"5:{version}{suffix}")
    assert download_versions(releases.find_release(version)) == {**pinned, "containerd.io": containerd}


def download_containerds(*versions):
    """Return the version of containerd.io that each engine of an upgrade gets."""
    request = choose_builds(UpgradeRequest(versions, moves=()), Settings.read({}, lambda _: None), is_offline=False)
    return [download_versions(releases.find_release(request.build_of(each)))["containerd.io"] for each in versions]


def test_an_upgrades_target_gets_the_newest_containerd():
    assert download_containerds("20.10.17", "27.5.1") == ["1.7.27-1", "2.2.1-1"]
    assert download_containerds("27.5.1+containerd1.6.4", "29.1.3") == ["1.6.4-1", "2.2.1-1"]


def test_a_new_containerd_is_noticed_despite_the_cache(monkeypatch):
    with serve() as repository:
        monkeypatch.setenv(docker_mirror.URL_VARIABLE, repository.url)
        monkeypatch.setenv(docker_mirror.KEY_VARIABLE, str(repository.key))
        for name, version in product(("docker-ce", "docker-ce-cli"), ("29.0.4", "29.9.0")):
            repository.add("bookworm", name, f"5:{version}{BOOKWORM_SUFFIX}")
        for containerd in ("2.2.9-1", "2.10.0-1"):
            repository.add("bookworm", "containerd.io", containerd)
            repository.publish("bookworm", "stable")
            assert download_containerds("29.0.4", "29.9.0")[1] == containerd
    assert download_containerds("29.0.4", "29.9.0")[1] == "2.10.0-1", "the cache serves once the repository is gone"


def test_missing_containerd_error_lists_the_versions():
    with pytest.raises(UsageProblem, match=r"no containerd\.io 1\.7\.2 .*1\.6\.4, 1\.7\.27, 2\.2\.1"):
        packages.download_engine_packages(releases.find_release("27.5.1+containerd1.7.2"))


def test_missing_version_error_lists_the_nearest_versions():
    with pytest.raises(UsageProblem, match=r"no version 29\.1\.4 .*nearest: 27\.5\.1, 29\.1\.3, 29\.1\.30"):
        packages.download_engine_packages(releases.find_release("29.1.4"))


def test_a_mirror_needs_dockers_signature_by_default(monkeypatch):
    """The fake repository is signed with a test key, which is trusted only if the variable names it."""
    monkeypatch.delenv(docker_mirror.KEY_VARIABLE)
    with pytest.raises(UsageProblem, match="apt rejected the repository"):
        packages.download_engine_packages(releases.find_release("29.1.3"))


def test_the_bundled_key_is_dockers(tmp_path):
    listed = run("gpg", f"--homedir={tmp_path}", "--show-keys", "--with-colons", docker_repository.SIGNING_KEY)
    assert listed.count("pub:") == 1
    assert f":{DOCKER_KEY_FINGERPRINT}:" in listed


def test_an_unreachable_repository_names_the_alternative(refusing_url, monkeypatch):
    monkeypatch.setenv(docker_mirror.URL_VARIABLE, refusing_url)
    with pytest.raises(UsageProblem, match=r"Connection refused.*--engine-from"):
        packages.download_engine_packages(releases.find_release("29.1.3"))


def test_a_temporary_directory_that_apt_cannot_use_is_refused(tmp_path, monkeypatch):
    monkeypatch.setattr(sandbox, "mmdebstrap_directory", lambda: tmp_path / "my files")
    with pytest.raises(UsageProblem, match="set TMPDIR"):
        packages.download_engine_packages(releases.find_release("29.1.3"))


def test_the_default_mirror_is_the_one_in_mmdebstraps_manual():
    manual = Path(shutil.which("mmdebstrap")).read_text()  # a Perl script with its manual, where L<...> is a link
    assert f"L<{default_mirror()}> is used" in manual


def test_the_default_mirror_is_used_while_it_has_the_version(refusing_url):
    """The archive refuses connections, so the download would fail if it were used."""
    assert download_versions(debian_release("26.1.5", "trixie", archive=refusing_url)) == {
        "docker.io": "26.1.5+dfsg1-2"
    }


@pytest.mark.parametrize("suite", ["forky", "removed"])
def test_dated_archive_is_used_if_the_mirror_lacks_the_version(suite, repositories, tmp_path):
    release = debian_release("28.5.2", suite, archive=f"{repositories.url}/dated")
    assert download_versions(release) == {"docker.io": "28.5.2+dfsg1-2"}
    located = sources.locate_sources(release, tmp_path)
    assert located.mirror == release.archive
    assert located.expired_release_ok is True


def configure_snapshots(directory, template):
    with (directory / "apt.conf").open("a") as file:
        file.write(f'Acquire::Snapshots::URI::Origin::Debian "{template}";')


def test_snapshot_id_is_looked_up_where_apt_says(repositories, tmp_path):
    configure_snapshots(tmp_path, f"{repositories.url}/@SNAPSHOTID@/")
    assert download_versions(debian_release("28.5.2", "forky", archive=SNAPSHOT_ID)) == {"docker.io": "28.5.2+dfsg1-2"}


def test_snapshots_are_beside_the_default_mirror_if_apt_has_no_setting(tmp_path, monkeypatch):
    configure_snapshots(tmp_path, "")
    monkeypatch.setattr(sources, "default_mirror", lambda: "http://deb.example.test/debian")
    assert sources.snapshot_url(SNAPSHOT_ID) == f"http://snapshot.example.test/archive/debian/{SNAPSHOT_ID}"


@pytest.mark.parametrize("has_archive", [False, True])
def test_nothing_is_built_from_another_version(has_archive, repositories, tmp_path):
    release = debian_release("28.5.2", "forky", archive=f"{repositories.url}/nothing" if has_archive else "")
    builds = []
    with pytest.raises(UsageProblem, match=r"Debian forky at \S+ cannot supply Docker 28\.5\.2.*--engine-from"):
        rootfs.build_node_rootfs(release, EMPTY_RECIPE, tmp_path, lambda *arguments: builds.append(arguments))
    assert not builds


def test_a_mirror_with_a_wrong_signature_is_not_a_missing_version(tmp_path, repositories, monkeypatch):
    """Only Docker's real key is trusted here, and it did not sign the fake mirror. There must be no fallback."""
    monkeypatch.setattr(tools, "DEBIAN_KEYRING", Path(shutil.copy(docker_repository.SIGNING_KEY, tmp_path)))
    with pytest.raises(LabBroken, match="not signed"):
        packages.download_engine_packages(debian_release("26.1.5", "trixie", archive=f"{repositories.url}/dated"))


def test_a_host_without_apt_gets_a_clear_error(tmp_path, monkeypatch):
    (tmp_path / "mmdebstrap").symlink_to("/bin/false")
    monkeypatch.setenv("PATH", str(tmp_path))
    with pytest.raises(UsageProblem, match="mmdebstrap needs apt-get"):
        rootfs.build_node_rootfs(debian_release("26.1.5", "trixie"), EMPTY_RECIPE, tmp_path)
