"""Looking up machine providers (built-in or from plugins) by name.

The example plugin is own_provider.py. Its provider is called "paper", and its class `Blank` is no provider. Tests
install it as the package `theirs`. A provider's `service` names the backend that runs its machines.
"""

from pathlib import Path

import pytest

from fakes.distribution import install
from fakes.hosts import host
from fakes.programs import only_shims
from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.settings import PROVIDERS, Settings
from swarmdrill._internal.cli.host import doctor
from swarmdrill._internal.lab.machines import capabilities, registry
from swarmdrill._internal.lab.machines.containers.provider import Containers
from swarmdrill._internal.lab.machines.libvirt.provider import Libvirt
from swarmdrill._internal.lab.machines.virtualbox.provider import VirtualBox

EXAMPLE = Path(__file__).with_name("own_provider.py")


@pytest.fixture(autouse=True)
def no_programs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Hide the host's programs, such as docker, and use an empty state directory."""
    only_shims(tmp_path / "bin", monkeypatch)
    monkeypatch.setenv(locations.STATE_VARIABLE, str(tmp_path / "state"))


def install_plugin(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, entry_points_text: str, package: str = "theirs"
) -> None:
    """Install a package whose code is the example provider and whose entry points are `entry_points_text`."""
    code = EXAMPLE.read_text(encoding="utf-8")
    package_directory = tmp_path / f"package-{package}"
    install(
        package_directory,
        monkeypatch,
        group="swarmdrill.providers",
        entry_points=entry_points_text,
        code=code,
        package=package,
    )


def test_built_in_providers_have_their_name_host_and_definition() -> None:
    docker_host = host()
    providers = [registry.create_provider(name, docker_host) for name in PROVIDERS]
    assert [each.name for each in providers] == list(PROVIDERS)
    assert all(each.host is docker_host for each in providers)
    assert all(each.definition.is_file() for each in providers)
    assert registry.provider_names()[: len(PROVIDERS)] == PROVIDERS


def test_plugin_provider_is_found_by_name(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    install_plugin(tmp_path, monkeypatch, "paper = theirs:Paper")
    settings = Settings.read({"provider": "paper"}, lambda _: None)
    provider = registry.selected_provider(settings)
    assert provider.name == "paper"
    assert provider.service == "a heap of paper"
    assert registry.provider_names() == (*PROVIDERS, "paper")
    assert "paper" in [each.name for each in registry.running_providers([host()])], "cleanup must search the plugin too"


def test_plugin_provider_reports_its_own_capabilities(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    install_plugin(tmp_path, monkeypatch, "paper = theirs:Paper")
    paper = registry.create_provider("paper", host())
    assert capabilities.describe_missing_capabilities(paper, (capabilities.SNAPSHOTS,)) == ""
    assert (
        capabilities.describe_missing_capabilities(paper, (capabilities.OWN_CLOCK,))
        == "own kernel and clock: paper has no clock"
    )
    (row,) = [each for each in doctor._provider_reports(host()) if each.name == "paper"]
    assert row.usable is True
    assert row.reason == "as much as there is"  # the example provider's own text


def test_unknown_provider_error_lists_the_available_ones(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    install_plugin(tmp_path, monkeypatch, "paper = theirs:Paper")
    with pytest.raises(UsageProblem, match="'stone'; available: docker, libvirt, virtualbox, paper"):
        registry.create_provider("stone", host())
    with pytest.raises(
        UsageProblem, match="--provider 'stone': choose one of docker, libvirt, virtualbox, paper"
    ) as raised:
        Settings.read({"provider": "stone"}, lambda _: None)
    assert "\n" not in str(raised.value)


def test_plugin_cannot_replace_a_built_in_provider(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    install_plugin(tmp_path, monkeypatch, "docker = theirs:Paper")
    with pytest.raises(UsageProblem) as raised:
        registry.create_provider("docker", host())
    # The order depends on how swarmdrill itself is installed.
    built_in = "swarmdrill._internal.lab.machines.containers.provider:Containers"
    assert str(raised.value).removeprefix("swarmdrill.providers: docker is defined by both ") in (
        f"{built_in} and theirs:Paper: uninstall one of the two packages",
        f"theirs:Paper and {built_in}: uninstall one of the two packages",
    )


def test_duplicate_provider_error_names_both_packages(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    install_plugin(tmp_path, monkeypatch, "paper = theirs:Paper")
    install_plugin(tmp_path, monkeypatch, "paper = others:Paper", package="others")
    with pytest.raises(
        UsageProblem, match=r"paper is defined by both (theirs|others):Paper and (theirs|others):Paper: uninstall"
    ):
        registry.create_provider("paper", host())


@pytest.mark.parametrize(
    ("entry_point", "reason"),
    [
        ("theirs:Gone", "paper cannot be loaded from theirs:Gone: "),
        ("gone:Paper", "paper cannot be loaded from gone:Paper: No module named 'gone'"),
        # The error lists the attributes that a provider must have.
        ("theirs:Blank", "paper is not a provider: it has no name, definition, host, service, "),
    ],
    ids=["missing class", "missing module", "not a provider"],
)
def test_broken_plugin_gives_a_one_line_error_and_doctor_continues(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, entry_point: str, reason: str
) -> None:
    install_plugin(tmp_path, monkeypatch, f"paper = {entry_point}")
    with pytest.raises(UsageProblem, match=reason) as raised:
        registry.create_provider("paper", host())
    assert "\n" not in str(raised.value)
    rows = {each.name: each for each in doctor._provider_reports(host())}
    assert reason in rows["paper"].reason
    assert rows.keys() == {*PROVIDERS, "paper"}


def test_backend_shared_by_two_hosts_is_listed_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """Each Docker socket is a backend of its own, and a.sock is given twice. All three hosts share one libvirt."""
    for provider_class in (Containers, Libvirt, VirtualBox):
        monkeypatch.setattr(provider_class, "answers", lambda _: True)
    providers = registry.running_providers([host("unix:///a.sock"), host("unix:///b.sock"), host("unix:///a.sock")])
    assert [(each.name, each.service) for each in providers if each.name != "virtualbox"] == [
        ("docker", "unix:///a.sock"),
        ("libvirt", "qemu:///system"),
        ("docker", "unix:///b.sock"),
    ]


def test_unreachable_engine_error_names_its_address(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    # At first there is no docker program. Then there is one, but its engine does not answer.
    with pytest.raises(UsageProblem, match="client is missing"):
        Containers(host()).require()
    install_program = only_shims(tmp_path / "more", monkeypatch)
    install_program("docker", "echo nobody listens >&2; exit 1")
    with pytest.raises(UsageProblem) as raised:
        Containers(host()).require()
    expected = "this host's Docker Engine at unix:///nowhere/docker.sock does not answer (nobody listens): start it"
    assert str(raised.value) == expected
