"""Nothing that a trainee types in a class's shell reaches the host as an option, a path or a program."""

import pytest

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.machines.plan import Node, Plan
from swarmdrill._internal.training.classroom.allowlist import host_commands_for, strip_program_name
from swarmdrill._internal.training.classroom.backup_copies import parse_backups
from swarmdrill._internal.training.classroom.roster import SWARMDRILL_COMMAND, ClassRoster


@pytest.fixture
def lab(class_roster: ClassRoster) -> Lab:
    """The first trainee's lab, which appears to be running with one machine, manager1."""
    lab = class_roster.seats[0].lab
    lab.keep()
    plan = Plan(
        id="id",
        provider="docker",
        engine="26.1.5",
        network="net",
        subnet="",
        registry=False,
        pace=1.0,
        machine={},
        nodes=(Node("manager1", "manager", "10.0.0.1"),),
    )
    lab.store_plan(plan)
    lab.ssh_config.touch()
    return lab


@pytest.mark.parametrize(
    "line",
    [
        *("bash", "clean", "class down", "status; id", "down --state-dir=/", "challenge check --docker-host=ssh://x"),
        *("challenge start /etc", "challenge start --help", "challenge try .", "gameday --reports-dir=/etc"),
        *("ssh -oProxyCommand=id", "ssh root@10.213.1.11", "ssh manager1 \0"),
    ],
)
def test_command_outside_the_allowlist_is_refused(lab: Lab, line: str) -> None:
    with pytest.raises(UsageProblem):
        host_commands_for(line, lab, custom_challenges={})


def test_ssh_arguments_after_the_machine_become_the_remote_command(lab: Lab) -> None:
    line = strip_program_name("swarmdrill ssh manager1 -- -oProxyCommand=id 'a  b'")
    (command,) = host_commands_for(line, lab, custom_challenges={})
    assert command[-5:] == ("-e", "none", "--", "manager1", "-oProxyCommand=id 'a  b'")


def test_initial_swarm_is_removed_before_a_trainers_challenge_starts(lab: Lab) -> None:
    commands = host_commands_for("challenge start mine", lab, custom_challenges={"mine": "/course/mine"})
    assert commands == [(*SWARMDRILL_COMMAND, "down"), (*SWARMDRILL_COMMAND, "challenge", "start", "/course/mine")]


def test_option_in_a_command_for_all_machines_is_passed_after_a_double_dash(lab: Lab) -> None:
    assert host_commands_for("ssh all --state-dir=/", lab, custom_challenges={}) == [
        (*SWARMDRILL_COMMAND, "ssh", "all", "--", "--state-dir=/")
    ]


@pytest.mark.parametrize(
    "words", ["", "/etc", "manager1/swarm-bk", "manager1:swarm-bk", "manager9:/root", "manager1:/a --policy=/etc/x"]
)
def test_inspect_takes_only_paths_on_the_labs_machines(lab: Lab, words: str) -> None:
    with pytest.raises(UsageProblem):
        parse_backups(words.split(), lab)


def test_inspect_copies_each_backup_of_a_group_once(lab: Lab) -> None:
    backups = parse_backups(["managers:/root/a.tgz", "manager1:/root/a.tgz", "manager1:/root/b"], lab)
    assert list(map(str, backups)) == ["manager1:/root/a.tgz", "manager1:/root/b"]


def test_challenge_number_is_replaced_by_its_name(lab: Lab) -> None:
    *_, start_command = host_commands_for("challenge start 1", lab, custom_challenges={})
    assert start_command[-1] == "missing-manager"
