"""The ticket's rollback, pasted into an interactive shell, with real apt and dpkg in a root directory of their own.

Only systemctl is a stand-in. How Docker responds is tested on a lab, in tests/lab/procedures/test_docker_packages.py.
"""

import hashlib
import os
import shutil
import subprocess
import threading
from functools import partial
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from textwrap import indent

import pytest

from swarmdrill._internal.commands.upgrade.downgrade import REPACK_MISSING
from swarmdrill._internal.commands.upgrade.rollback_script import RollbackScript

pytestmark = pytest.mark.skipif(not shutil.which("apt-get"), reason="needs apt")


def dockers_packages(suffix):
    engine = (f"5:26.1.4-1~{suffix}", f"5:28.5.2-1~{suffix}")
    return {"docker-ce": engine, "docker-ce-cli": engine, "containerd.io": ("1.6.33-1", f"2.1.5-1~{suffix}")}


# Each package's version before and after the upgrade.
UBUNTU = dockers_packages("ubuntu.22.04~jammy")
DISTRIBUTIONS = {
    "docker-ce on Ubuntu": UBUNTU,
    "docker-ce on Debian": dockers_packages("debian.12~bookworm"),
    "docker.io on Ubuntu": {
        "docker.io": ("26.1.3-0ubuntu1~22.04.1", "28.2.2-0ubuntu1~22.04.1"),
        "containerd": ("1.7.12-0ubuntu2~22.04.1", "1.7.28-0ubuntu1~22.04.1"),
        "runc": ("1.1.12-0ubuntu2~22.04.1", "1.1.12-0ubuntu2~22.04.1"),
    },
    "docker.io on Debian": {
        "docker.io": ("26.1.5+dfsg1-9+b9", "28.5.2+dfsg4-1"),
        "docker-cli": ("26.1.5+dfsg1-9+b9", "28.5.2+dfsg4-1"),
        "containerd": ("1.7.24~ds1-6+b4", "2.1.9+ds1-5"),
    },
}
OLD, NEW = 0, 1


class QuietHandler(SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass


class Host:
    def __init__(self, directory, url):
        self.root, self.repository, self.calls = directory / "root", directory / "repository", directory / "calls"
        self.script = RollbackScript(str(directory / "saved"))
        self.saved = Path(self.script.directory)
        for path in ("etc/apt/apt.conf.d", "etc/apt/preferences.d", "var/lib/dpkg", "var/log/apt", "var/cache/apt"):
            (self.root / path).mkdir(parents=True)
        (self.root / "var/lib/dpkg/status").touch()
        (self.root / "etc/apt/sources.list").write_text(f"deb [trusted=yes] {url} ./\n")
        self.repository.mkdir()
        self.calls.touch()
        programs = directory / "bin"
        programs.mkdir()
        options = f"--root={self.root} --log=/dev/null --force-not-root,script-chrootless"
        wrappers = {
            "dpkg": f'exec {shutil.which("dpkg")} {options} "$@"',
            "dpkg-query": f'exec {shutil.which("dpkg-query")} --admindir={self.root}/var/lib/dpkg "$@"',
            "systemctl": f'[ "$SYSTEMD_OFFLINE" = 1 ] || echo "$*" >> {self.calls}',
        }
        for name, line in wrappers.items():
            (programs / name).write_text(f"#!/bin/sh\n{line}\n")
            (programs / name).chmod(0o755)
        path = f"{programs}:/usr/sbin:/usr/bin:/sbin:/bin"
        (directory / "apt.conf").write_text(
            f'Dir "{self.root}"; Dir::State::status "{self.root}/var/lib/dpkg/status"; DPkg::Path "{path}";\n'
            f'Dir::Bin::dpkg "{programs}/dpkg"; Acquire::Retries "0"; APT::Sandbox::User "root";\n'
        )
        self.environment = {"PATH": path, "APT_CONFIG": str(directory / "apt.conf"), "HOME": str(directory)}

    def run(self, command):
        process = subprocess.run(
            ["sh", "-ec", command], env=self.environment, capture_output=True, text=True, check=False
        )
        assert process.returncode == 0, process.stdout + process.stderr
        return process.stdout

    def paste(self, block):
        """Type a block, indented as in the ticket's source, into an interactive shell. Return the lines it printed."""
        self.calls.write_text("")
        process = subprocess.run(
            ["bash", "--norc", "-i"],
            input=indent(block, " " * 8) + "\necho Alive.\n",
            env=self.environment,
            capture_output=True,
            text=True,
            check=False,
            start_new_session=True,
        )
        print(process.stdout, process.stderr)
        assert process.stdout.endswith("Alive.\n")
        return process.stdout.splitlines()

    def offer(self, packages, *ages, preinst=":"):
        """Make the repository offer only these versions."""
        entries = {}
        for name, versions in packages.items():
            for age in ages:
                deb = self.repository / f"{name}-{versions.index(versions[age])}.deb"
                if not deb.exists():
                    self._build(deb, name, versions[age], preinst)
                place = f"Filename: {deb.name}\nSize: {deb.stat().st_size}\n"
                digest = hashlib.sha256(deb.read_bytes()).hexdigest()
                entries[deb] = f"{self.run(f'dpkg-deb --field {deb}')}{place}SHA256: {digest}\n"
        (self.repository / "Packages").write_text("\n".join(entries.values()))
        self.run(f"rm -rf {self.root}/var/lib/apt/lists; apt-get update")

    def _build(self, deb, name, version, preinst):
        tree = deb.with_suffix("")
        conflicts = "Conflicts: docker.io\n" if name == "docker-ce" else ""
        files = {
            "DEBIAN/control": f"Package: {name}\nVersion: {version}\nArchitecture: all\n{conflicts}Maintainer: a\n"
            "Description: a\n",
            "DEBIAN/preinst": f"#!/bin/sh\n{preinst}\n",
            "DEBIAN/postinst": "#!/bin/sh\nsystemctl restart docker\n",
            f"opt/{'dockerd' if name in ('docker-ce', 'docker.io') else name}": version + os.urandom(9000).hex(),
        }
        for path, text in files.items():
            (tree / path).parent.mkdir(parents=True, exist_ok=True)
            (tree / path).write_text(text)
            (tree / path).chmod(0o755)
        self.run(f"dpkg-deb --build -Zgzip {tree} {deb}")

    def install(self, packages, age):
        pins = " ".join(f"{name}={versions[age]}" for name, versions in packages.items())
        self.run(f"apt-get install -y --allow-change-held-packages {pins}; apt-get clean")

    def has(self, packages, age):
        installed = self.run(r"dpkg-query -W -f '${db:Status-Status} ${Package}=${Version}\n'").splitlines()
        return all(f"installed {name}={versions[age]}" in installed for name, versions in packages.items())

    def save_and_upgrade(self, packages, **options):
        self.offer(packages, OLD, NEW, **options)
        self.install(packages, OLD)
        assert "Saved." in self.paste(self.script.save)
        assert self.calls.read_text() == ""
        self.install(packages, NEW)

    def roll_back(self):
        """Paste both steps, even if the first fails. Return what was asked of systemd."""
        self.was_ready = "Ready." in self.paste(self.script.check)
        assert self.calls.read_text() == ""
        self.paste(self.script.downgrade)
        return self.calls.read_text().splitlines()


RESTART = [
    "stop docker.socket docker",
    "daemon-reload",
    "reset-failed docker.*",
    "restart containerd",
    "start docker",
]


@pytest.fixture
def host(tmp_path):
    handler = partial(QuietHandler, directory=tmp_path / "repository")
    with ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        try:
            yield Host(tmp_path, f"http://127.0.0.1:{server.server_port}")
        finally:
            server.shutdown()


@pytest.mark.parametrize("name", DISTRIBUTIONS)
def test_node_gets_its_own_versions_back_although_the_repository_has_dropped_them(host, name):
    packages = DISTRIBUTIONS[name]
    host.save_and_upgrade(packages)
    host.offer(packages, NEW)
    assert host.roll_back() == RESTART
    assert host.was_ready
    assert host.has(packages, OLD)


def test_rollback_does_not_wait_for_a_repository(host, monkeypatch):
    requests = []
    host.save_and_upgrade(UBUNTU)
    monkeypatch.setattr(QuietHandler, "do_GET", lambda handler: requests.append(handler.path))
    assert host.roll_back() == RESTART
    assert requests == []
    assert host.has(UBUNTU, OLD)


def damage(host, how):
    (deb,) = host.saved.glob("containerd.io_*.deb")
    if how == "deleted":
        deb.unlink()
    elif how == "cut":
        deb.write_bytes(deb.read_bytes()[:-2000])
    elif how == "other version":
        shutil.copy(host.repository / "containerd.io-1.deb", deb)
    else:
        shutil.rmtree(host.saved)


@pytest.mark.parametrize("how", ["deleted", "cut", "other version", "never saved"])
def test_nothing_is_stopped_while_a_package_is_missing(host, how):
    host.save_and_upgrade(UBUNTU)
    damage(host, how)
    host.offer(UBUNTU, NEW)
    assert host.roll_back() == []
    assert not host.was_ready
    assert host.has(UBUNTU, NEW)


@pytest.mark.parametrize("how", ["deleted", "cut"])
def test_missing_package_is_fetched_again(host, how):
    host.save_and_upgrade(UBUNTU)
    damage(host, how)
    assert host.roll_back() == RESTART
    assert host.has(UBUNTU, OLD)


def test_saving_again_after_the_upgrade_keeps_the_record(host):
    host.save_and_upgrade(UBUNTU)
    host.paste(host.script.save)
    host.roll_back()
    assert host.has(UBUNTU, OLD)


def test_package_that_apt_no_longer_offers_is_noticed_before_the_upgrade_and_can_be_supplied(host):
    host.offer(UBUNTU, OLD)
    host.install(UBUNTU, OLD)
    host.offer(UBUNTU, NEW)
    assert "Saved." not in host.paste(host.script.save)
    host.run(f"export DPKG_ROOT={host.root}; set -- {host.saved}\n{REPACK_MISSING}")
    assert "Saved." in host.paste(host.script.save)
    host.install(UBUNTU, NEW)
    assert host.roll_back() == RESTART
    assert host.has(UBUNTU, OLD)
    assert (host.root / "opt/dockerd").read_text().startswith(UBUNTU["docker-ce"][OLD])


def test_docker_that_no_package_has_installed_is_not_reported_as_saved(host):
    runtime = {"containerd.io": UBUNTU["containerd.io"]}
    host.offer(runtime, OLD)
    host.install(runtime, OLD)
    assert "Saved." not in host.paste(host.script.save)


def test_holds_are_as_before_the_upgrade(host):
    host.offer(UBUNTU, OLD, NEW)
    host.install(UBUNTU, OLD)
    host.run("apt-mark hold docker-ce")
    assert "Saved." in host.paste(host.script.save)
    host.install(UBUNTU, NEW)
    host.run("apt-mark hold docker-ce docker-ce-cli")
    host.roll_back()
    assert host.has(UBUNTU, OLD)
    assert host.run("apt-mark showhold").split() == ["docker-ce"]


def test_move_to_dockers_packages_is_undone(host):
    ubuntus = DISTRIBUTIONS["docker.io on Ubuntu"]
    host.offer(ubuntus | UBUNTU, OLD, NEW)
    host.install(ubuntus, OLD)
    host.paste(host.script.save)
    host.install(UBUNTU, NEW)
    assert not host.has(ubuntus, OLD)
    assert host.roll_back() == RESTART
    assert host.has(ubuntus, OLD)


def test_docker_is_started_again_if_the_installation_fails(host, tmp_path):
    host.save_and_upgrade(UBUNTU, preinst=f"test ! -e {tmp_path}/broken")
    (tmp_path / "broken").touch()
    assert host.roll_back() == RESTART
    assert not host.has(UBUNTU, OLD)


def test_lab_without_a_mirror_saves_its_staged_packages(host):
    host.offer(UBUNTU, OLD)
    host.install(UBUNTU, OLD)
    (host.root / "etc/apt/sources.list").write_text("")
    offers = [f'APT::Sources::With:: "{deb}";' for deb in host.repository.glob("*.deb")]
    (host.root / "etc/apt/apt.conf.d/staged").write_text("\n".join(offers))
    assert "Saved." in host.paste(host.script.save)
    assert len([*host.saved.glob("*.deb")]) == len(UBUNTU)
