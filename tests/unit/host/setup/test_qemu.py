"""A QEMU that is too old for emulation is replaced from backports, without changing apt's sources.

`shim(name, code)` writes a fake program.
"""

import os
from pathlib import Path

import pytest

from fakes.programs import Shim, only_shims
from swarmdrill._internal.host import qemu
from swarmdrill._internal.host.acceleration import Acceleration, emulated_acceleration
from swarmdrill._internal.host.setup import apt, backports, install, requirements, steps
from swarmdrill._internal.host.setup.requirements import Requirement
from swarmdrill._internal.host.tools import ToolStatus

EMULATED = emulated_acceleration("no /dev/kvm")
KVM = Acceleration(driver="kvm", cpu="host-passthrough", reason="booted a kernel", boot_seconds=30)

DEB822_SOURCES = """\
# the archive
Types: deb deb-src
URIs: https://archive.example/debian
# two of them
Suites: bookworm
 bookworm-updates
Components: main
Signed-By:
 -----BEGIN PGP PUBLIC KEY BLOCK-----
 .
 mQINBF

Types: deb
URIs: https://archive.example/debian-security
Suites: bookworm-security
Components: main
"""
BACKPORTS_STANZA = """\
Types: deb
URIs: https://archive.example/debian
Suites: bookworm-backports
Components: main
Signed-By:
 -----BEGIN PGP PUBLIC KEY BLOCK-----
 .
 mQINBF
"""
ONE_LINE_SOURCES = """\
# deb https://archive.example/old bookworm main
deb-src https://archive.example/debian bookworm main
deb https://archive.example/debian bookworm-updates main
deb [arch=amd64 signed-by=/usr/share/keyrings/k.gpg] https://archive.example/debian bookworm main contrib # ours
"""


@pytest.fixture
def shim(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Shim:
    """Fake programs, plus `env` and `rm`, run as root."""
    monkeypatch.setattr(os, "geteuid", lambda: 0)
    return only_shims(tmp_path / "bin", monkeypatch)


class FakeApt:
    """A fake apt for Debian 12 with QEMU 7.2 and optional backports. `log` records the apt-get calls."""

    def __init__(self, shim: Shim, directory: Path) -> None:
        self.shim = shim
        self.log = directory / "apt.log"
        self.installed = directory / "installed"  # holds the QEMU version that apt-get installed
        self.sources_dir = directory / "sources.list.d"
        self.lists_dir = directory / "lists"
        self.sources_dir.mkdir()
        self.lists_dir.mkdir()
        (self.sources_dir / "debian.sources").write_text(DEB822_SOURCES)
        (self.sources_dir / "other.list").write_text("deb https://other.example/apt stable main\n")
        (self.lists_dir / "archive_bookworm_Packages.lz4").touch()
        self.offer_backport("1:10.0.2+ds-2~bpo12+1")

    def offer_backport(self, backport_version: str) -> None:
        """Offer this QEMU version in backports. An empty string means that the mirror has no backports."""
        # Each line of `apt-get indextargets` has origin/label, codename, suite, and the file and line of the source.
        source = f"{self.sources_dir / 'debian.sources'}:1"
        index_targets = (
            f"Debian/Debian-Security bookworm-security bookworm-security {source}\\n"
            f"Debian/Debian bookworm-updates bookworm-updates {source}\\n"
            f"Debian/Debian bookworm bookworm {source}\\n"
        )
        update_backports = (
            "exit 0" if backport_version else "echo 'E: The repository does not have a Release file' >&2; exit 100"
        )
        self.shim(
            "apt-get",
            f'[ $1 = indextargets ] && {{ printf "{index_targets}"; exit 0; }}; '
            f'echo "$@" >> {self.log}\n'  # log every other call
            'case "$*" in '
            f"update*Source*) {update_backports};;\n"  # only the update of backports names its own source list
            f"install*-t*qemu*) echo 10.0.2 > {self.installed};; "  # -t selects backports
            f"install*qemu*) echo 7.2.18 > {self.installed};; "
            "esac",
        )
        stable_version = "1:7.2+dfsg-7"
        self.shim(
            "apt-cache",
            f'case "$*" in *bookworm-backports*) v={backport_version};; *) v={stable_version};; esac\n'
            'printf "%s:\\n  Installed: (none)\\n  Candidate: %s\\n" "$2" "$v"',
        )

    def modification_times(self) -> dict[Path, int]:
        """Return the modification times of apt's sources and package lists, and of their directories."""
        paths = [self.sources_dir, *self.sources_dir.iterdir(), self.lists_dir, *self.lists_dir.iterdir()]
        return {path: path.stat().st_mtime_ns for path in paths}

    def calls(self) -> list[str]:
        return self.log.read_text().splitlines() if self.log.exists() else []

    def requirement(self, acceleration: Acceleration) -> Requirement:
        """Return the QEMU requirement, which finds the version that the fake apt-get installed."""

        def check() -> ToolStatus:
            version = self.installed.read_text().strip() if self.installed.exists() else "7.2.18"
            self.shim("qemu-system-x86_64", f"echo QEMU emulator version {version}")
            self.shim("qemu-img", f"echo qemu-img version {version}")
            return qemu.check_qemu(acceleration)

        return Requirement(
            "QEMU",
            "runs machines",
            check,
            qemu.PACKAGES,
            minimum_version=qemu.minimum_qemu_version(acceleration),
            minimum_reason=qemu.minimum_version_reason(acceleration),
        )


@pytest.fixture
def fake_apt(shim: Shim, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> FakeApt:
    fake = FakeApt(shim, tmp_path)
    monkeypatch.setattr(backports, "SOURCES_DIRECTORY", fake.sources_dir)
    monkeypatch.setattr(apt, "PACKAGE_LISTS_DIRECTORY", fake.lists_dir)
    return fake


@pytest.mark.parametrize(
    ("version", "acceleration", "is_accepted"),
    [
        # Emulation needs QEMU 10.0 or later, and KVM needs 7.2.
        pytest.param("7.2.18", EMULATED, False, id="7.2 emulated"),
        pytest.param("9.2.4", EMULATED, False, id="9.2 emulated"),
        pytest.param("10.0.2", EMULATED, True, id="10.0 emulated"),
        pytest.param("7.2.18", KVM, True, id="7.2 with KVM"),
        pytest.param("5.2.0", KVM, False, id="5.2 with KVM"),
    ],
)
def test_minimum_version_depends_on_the_acceleration(
    shim: Shim, version: str, acceleration: Acceleration, is_accepted: bool
) -> None:
    shim("qemu-system-x86_64", f"echo 'QEMU emulator version {version} (Debian 1:{version})'")
    shim("qemu-img", f"echo qemu-img version {version}")
    assert qemu.check_qemu(acceleration).ok is is_accepted


def test_old_qemu_is_refused_with_the_reason(shim: Shim) -> None:
    shim("qemu-system-x86_64", "echo QEMU emulator version 7.2.18")
    problem = qemu.check_qemu(EMULATED).problem
    assert problem.startswith(
        "QEMU 7.2.18 is installed, but 10.0 or later is needed: older versions corrupt emulated VMs"
    )
    assert "(no /dev/kvm)" in problem


def test_qemu_img_is_required(shim: Shim) -> None:
    shim("qemu-system-x86_64", "echo QEMU emulator version 10.0.2")
    assert qemu.check_qemu(EMULATED).problem == "qemu-img is missing"


@pytest.mark.parametrize(("acceleration", "minimum"), [(EMULATED, (10, 0)), (KVM, (7, 2))], ids=["emulated", "kvm"])
def test_requirement_uses_the_minimum_for_this_host(
    monkeypatch: pytest.MonkeyPatch, acceleration: Acceleration, minimum: tuple[int, int]
) -> None:
    monkeypatch.setattr(requirements.acceleration, "detect_acceleration", lambda: acceleration)
    by_name = {each.name: each for each in requirements.list_requirements("libvirt")}
    assert by_name["QEMU"].minimum_version == minimum


def test_deb822_backports_source_is_the_debian_source_with_another_suite(fake_apt: FakeApt) -> None:
    assert backports.backports_source() == backports.AptSource("bookworm-backports", ".sources", BACKPORTS_STANZA)


def test_one_line_backports_source_is_the_debian_source_with_another_suite(fake_apt: FakeApt) -> None:
    sources_file = fake_apt.sources_dir / "debian.list"
    sources_file.write_text(ONE_LINE_SOURCES)
    # Line 4 is the file's only active binary source for plain bookworm.
    fake_apt.shim("apt-get", f'echo "Debian/Debian bookworm bookworm {sources_file}:4"')
    assert backports.backports_source().text == (
        "deb [arch=amd64 signed-by=/usr/share/keyrings/k.gpg] https://archive.example/debian"
        " bookworm-backports main contrib\n"
    )


def test_suite_alias_is_resolved_to_its_codename(fake_apt: FakeApt) -> None:
    sources_file = fake_apt.sources_dir / "debian.sources"
    sources_file.write_text("Types: deb\nURIs: https://archive.example/debian\nSuites: stable\nComponents: main\n")
    fake_apt.shim("apt-get", f'echo "Debian/Debian trixie stable {sources_file}:1"')
    assert "Suites: trixie-backports\n" in backports.backports_source().text


def test_other_distributions_have_no_backports(fake_apt: FakeApt) -> None:
    sources_file = fake_apt.sources_dir / "debian.sources"
    # The second line of output is a third-party repository without origin, label or codename.
    fake_apt.shim("apt-get", f'echo "Ubuntu/Ubuntu noble noble {sources_file}:1"; echo "/   {sources_file}:1"')
    with pytest.raises(backports.BackportsUnavailable, match="no Debian mirror is configured"):
        backports.backports_source()


def test_emulation_installs_from_backports_without_changing_apt(
    fake_apt: FakeApt, capsys: pytest.CaptureFixture[str]
) -> None:
    """The backports' package lists go to a temporary directory (`Dir::State::Lists`), not to apt's own."""
    times_before = fake_apt.modification_times()
    install.set_up((fake_apt.requirement(EMULATED),))
    output = capsys.readouterr().out
    assert "missing: QEMU, which runs machines (QEMU 7.2.18 is installed, but 10.0 or later is needed" in output
    assert "✓ install qemu-system-x86, qemu-utils from bookworm-backports" in output
    ordinary_update, backports_update, install_call = fake_apt.calls()
    assert ordinary_update == "update --quiet"
    for line in (backports_update, install_call):
        private_lists = line.split("Dir::State::Lists=")[1].split()[0]
        assert Path(private_lists) != fake_apt.lists_dir
        assert "APT::Get::List-Cleanup=false" in line
        assert not Path(private_lists).exists(), "the private package lists were left behind"
    assert "-t bookworm-backports" in install_call
    assert fake_apt.modification_times() == times_before


def test_kvm_installs_from_the_ordinary_archive(fake_apt: FakeApt) -> None:
    fake_apt.installed.write_text("5.2.0")  # too old even for KVM, for which Debian's own 7.2 is enough
    install.set_up((fake_apt.requirement(KVM),))
    assert [line.split()[0] for line in fake_apt.calls()] == ["update", "install"]
    assert "-t" not in fake_apt.calls()[-1].split()


@pytest.mark.parametrize(
    ("backport_version", "why"),
    [
        pytest.param("", "bookworm-backports is unavailable", id="no backports"),
        pytest.param("1:8.2.1+ds-1~bpo12+1", r"available in bookworm-backports: 8\.2\.1", id="backport is too old"),
    ],
)
def test_unusable_backports_install_nothing_and_give_the_reason(
    fake_apt: FakeApt, backport_version: str, why: str
) -> None:
    fake_apt.offer_backport(backport_version)
    with pytest.raises(steps.UserMustAct, match=why) as refused:
        install.set_up((fake_apt.requirement(EMULATED),))
    output = str(refused.value)
    assert output.startswith(
        "QEMU: version 10.0 or later is needed, but this system's package sources have 7.2+dfsg-7 (older versions "
        "corrupt"
    )
    assert output.endswith("install QEMU 10.0 or later yourself, then run `make setup` again")
    assert [line.split()[0] for line in fake_apt.calls()] == ["update", "update"]  # the archive, then backports


def test_without_root_the_line_that_adds_backports_is_shown(fake_apt: FakeApt, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    with pytest.raises(steps.UserMustAct, match="root is needed") as refused:
        install.set_up((fake_apt.requirement(EMULATED),))
    line = str(refused.value)
    assert "Suites: bookworm-backports" in line
    assert """sudo sh -c 'printf %s "$1" > "$2"' sh '""" in line
    assert f"' {fake_apt.sources_dir}/bookworm-backports.sources && sudo apt-get update" in line
    assert line.endswith("-t bookworm-backports qemu-system-x86 qemu-utils")
    assert fake_apt.calls() == []
