"""The builds of Docker and containerd that a rehearsal's plan names. No repository is contacted."""

import pytest

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.cli.upgrade.builds import choose_builds, describe_builds
from swarmdrill._internal.commands.upgrade.request import UpgradeRequest
from swarmdrill._internal.lab.machines.build import releases


@pytest.fixture(autouse=True)
def _own_directories(tmp_path, monkeypatch):
    monkeypatch.setattr(locations, "state_directory", lambda: tmp_path)
    monkeypatch.setattr(locations, "project_directory", lambda: tmp_path)


def plan(*versions):
    return choose_builds(UpgradeRequest(versions, moves=()), Settings.read({}, lambda _: None), is_offline=True)


def list_containerds(request):
    return [line.rpartition(", with ")[2] for line in describe_builds(request)]


def test_only_a_target_gets_the_newest_containerd_and_the_names_stay(capsys):
    request = plan("27.5.1", "28.5.2+docker")
    assert request.versions == ("27.5.1", "28.5.2+docker")
    assert list_containerds(request) == ["the newest containerd.io 1.x", "the newest containerd.io"]
    assert all("Docker's own build" in line for line in describe_builds(request))
    assert capsys.readouterr().err == ""


def test_debians_builds_are_named_without_a_warning(capsys):
    assert [*describe_builds(plan("26.1.5", "28.5.2"))] == [
        "Docker 26.1.5: Debian's build (Debian trixie), with containerd 1.7",
        "Docker 28.5.2: Debian's build (Debian forky), with containerd 2.1",
    ]
    assert capsys.readouterr().err == ""


@pytest.mark.parametrize("versions", [("28.5.2", "29.1.3"), ("27.5.1", "28.5.2"), ("27.5.1", "28.5.2", "29.1.3")])
def test_mixed_builds_get_a_warning_with_the_name_to_use(versions, capsys):
    plan(*versions)
    assert capsys.readouterr().err.count("write 28.5.2+docker.") == 1


def test_a_name_can_fix_the_containerd():
    request = plan("29.0.4+containerd2.1.5", "29.9.0+containerd2.2.1")
    assert list_containerds(request) == ["containerd.io 2.1.5", "containerd.io 2.2.1"]


def test_the_users_packages_keep_their_containerd(tmp_path):
    (tmp_path / "debs").mkdir()
    for name in ("containerd.io_1.7.27-1_amd64.deb", "docker-ce_5%3a28.1.1-1_amd64.deb"):
        (tmp_path / "debs" / name).touch()
    (tmp_path / releases.USER_CATALOGUE).write_text('[engine."28.1.1"]\nsuite = "trixie"\nfiles = "debs"\n')
    assert list_containerds(plan("27.5.1", "28.1.1"))[1] == "containerd.io 1.7.27"


def test_a_targets_build_is_remembered_under_its_version():
    releases.remember_release(releases.find_release("28.5.2+containerd2.2.1"))
    assert releases.known_releases().keys() - releases.builtin_releases().keys() == {"28.5.2+docker"}
