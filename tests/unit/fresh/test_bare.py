"""The base image of a fresh machine: a clean Debian container in which installation is tested."""

import platform
import re
from collections.abc import Callable

import pytest

from fresh import base_image
from fresh.machine import REPOSITORY
from swarmdrill._internal.base.errors import UsageProblem

SetOsRelease = Callable[..., None]


@pytest.fixture
def set_os_release(monkeypatch: pytest.MonkeyPatch) -> SetOsRelease:
    """A function that fakes this host's os-release(5) fields."""

    def set_fields(**fields: str) -> None:
        monkeypatch.setattr(platform, "freedesktop_os_release", lambda: fields)

    return set_fields


def test_image_has_exactly_the_install_guides_prerequisites() -> None:
    text = (REPOSITORY / "docs" / "install.md").read_text(encoding="utf-8")
    install_command = re.search(r"apt-get install ([a-z0-9\s-]+)`", text)
    assert install_command is not None, "docs/install.md lists no prerequisites"
    assert tuple(install_command[1].split()) == base_image.PREREQUISITES


def test_image_uses_this_hosts_debian_release(set_os_release: SetOsRelease) -> None:
    set_os_release(ID="debian", VERSION_CODENAME="trixie")
    assert base_image.release() == "trixie"
    assert base_image.tag().startswith("swarmdrill/fresh:trixie-")


@pytest.mark.parametrize(
    "fields",
    [{"ID": "ubuntu", "PRETTY_NAME": "Ubuntu 24.04"}, {"ID": "debian"}],
    ids=["Ubuntu", "Debian without a codename"],
)
def test_another_system_is_refused(set_os_release: SetOsRelease, fields: dict[str, str]) -> None:
    set_os_release(**fields)
    with pytest.raises(UsageProblem, match="is made of this host's Debian release, and this host is "):
        base_image.release()


def test_tag_changes_with_the_package_list(set_os_release: SetOsRelease, monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise an added package would be missing until someone removed the image."""
    set_os_release(ID="debian", VERSION_CODENAME="trixie")
    before = base_image.tag()
    monkeypatch.setattr(base_image, "PREREQUISITES", (*base_image.PREREQUISITES, "curl"))
    assert base_image.tag() != before


def test_this_hosts_apt_configuration_is_removed_from_the_image() -> None:
    """The machine gets its own apt configuration, and its apt's default for recommended packages."""
    removal = next(option for option in base_image._options() if option.startswith("--customize-hook=rm"))
    assert '"$1"/etc/apt/sources.list ' in removal
    assert '"$1"/etc/apt/apt.conf.d/99mmdebstrap ' in removal
