"""The docker commands that start a fresh machine (a clean container for installation tests) and run scripts on it."""

import pytest

from fresh import machine
from fresh.machine import ROOT, USER, Account, FreshMachine
from swarmdrill._internal.host.address import DEFAULT_SOCKET
from swarmdrill._internal.lab.machines.containers.provider import Containers

PRIVILEGE_OPTIONS = ("--cap-add", "ALL", "--cgroupns=private")


@pytest.fixture(autouse=True)
def _fake_engine_privileges(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Containers, "engine_run_arguments", lambda _, image: PRIVILEGE_OPTIONS)


def test_start_command_shares_nothing_with_this_host() -> None:
    """The whole command is compared, so that sharing a directory, device, socket or network has to be added here."""
    assert machine.start_command("image:1") == [
        *("docker", "--host", DEFAULT_SOCKET, "run", "--detach", "--init", "--label", machine.LABEL),
        *("--mount", f"type=volume,destination=/var/lib/docker,volume-label={machine.LABEL}"),
        *PRIVILEGE_OPTIONS,
        *("image:1", "sh", "-c", machine.BOOT),
    ]


@pytest.mark.parametrize("account", [ROOT, USER], ids=["root", "user"])
def test_command_runs_with_the_c_locale_and_the_proxy_variable(account: Account) -> None:
    """The proxy variable is passed by name only, so that its password is not in the command line."""
    container = FreshMachine("1a2b", {"https_proxy": "http://me:sesame@proxy.example"})
    command = container.command(account, "make setup", directory="/here")
    assert command == [
        *("docker", "--host", DEFAULT_SOCKET, "exec", "--interactive", "--user", account.name, "--workdir", "/here"),
        *("--env", "LANG=C", "--env", f"HOME={account.home}", "--env", f"USER={account.name}"),
        *("--env", f"LOGNAME={account.name}", "--env", "https_proxy"),
        *("1a2b", "sh", "-c", "make setup"),
    ]


@pytest.mark.parametrize("account", [ROOT, USER], ids=["root", "user"])
def test_clone_path_has_a_space_and_a_non_ascii_letter(account: Account) -> None:
    assert " " in account.directory
    assert not account.directory.isascii()


def test_machine_joins_the_network_under_its_name() -> None:
    command = machine.start_command("image:1", network="1a2b", name="alpha")
    docker_arguments = command[:-3]  # without the container's command, `sh -c BOOT`
    assert docker_arguments[-5:] == ["--network", "1a2b", "--network-alias", "alpha", "image:1"]
