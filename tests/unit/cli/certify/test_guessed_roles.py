"""`init` makes a host of unknown role a worker, and each guessed role is an assumption."""

from pathlib import Path

import pytest
import yaml

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.commands.init.from_files import draft_from_files
from swarmdrill._internal.request.drill_file import read_drill
from swarmdrill._internal.request.stacks.guessed_roles import describe_guessed_roles

SOCKET = ["/var/run/docker.sock:/var/run/docker.sock"]


def pinned(*constraints, volumes=()):
    return {"image": "nginx", "volumes": [*volumes], "deploy": {"placement": {"constraints": [*constraints]}}}


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def design(services, nodes=None):
    """Return the names in `lab.nodes` and the assumptions. `nodes` replaces what `init` has written."""
    stack, file = Path("stack.yml"), Path("drill.yaml")
    stack.write_text(yaml.safe_dump({"services": {f"s{number}": each for number, each in enumerate(services)}}))
    draft = draft_from_files([[stack]], {})
    lab = {"nodes": nodes} if nodes else draft.sections["lab"]
    steps = [{"run": "true"}]
    file.write_text(yaml.safe_dump({"version": 1, "stack": stack.name, "lab": lab, "backup": steps, "restore": steps}))
    drill = read_drill(file).spec
    return [*drill.lab.nodes], [*describe_guessed_roles(drill, draft.stacks)]


@pytest.mark.parametrize(
    ("services", "node", "guess"),
    [
        ([pinned("node.hostname == worker1")], "worker1", "worker1 is a worker"),
        ([pinned("node.hostname == worker1", volumes=SOCKET)], "worker1", "worker1 is a worker"),
        ([pinned("node.hostname == ci-worker", volumes=SOCKET)], "worker1", "ci-worker is a worker"),
        ([pinned("node.hostname == manager1")], "manager1", "manager1 is a manager"),
        ([pinned("node.hostname == db")], "worker1", "db is a worker"),
        ([pinned("node.labels.db == yes")], "worker1", "the host with db=yes is a worker"),
        ([pinned("node.id == abc")], "worker1", "the host with node.id=abc is a worker"),
        ([pinned("node.hostname == db"), pinned("node.hostname == db", volumes=SOCKET)], "manager1", "db is a manager"),
    ],
)
def test_guessed_role_is_an_assumption(services, node, guess):
    assert design(services) == ([node], [f"assumes that {guess}"])


def test_role_constraint_of_any_service_decides_and_is_no_guess():
    more_constrained = pinned("node.hostname == db", "node.labels.a == b", "node.labels.c == d")
    assert design([more_constrained, pinned("node.hostname == db", "node.role == manager")]) == (["manager1"], [])


def test_unpinned_service_needs_no_node():
    assert design([pinned("node.platform.os == linux")]) == ([], [])


@pytest.mark.parametrize(
    ("entry", "assumptions"),
    [({}, ["assumes that worker1 is a manager"]), ({"role": "manager"}, []), ({"address": "192.0.2.11"}, [])],
)
def test_existing_drill_has_the_assumption_until_it_is_confirmed(entry, assumptions):
    nodes = {"manager1": {"hostname": "worker1", **entry}}
    assert design([pinned("node.hostname == worker1")], nodes) == (["manager1"], assumptions)


def test_role_must_match_the_node():
    with pytest.raises(UsageProblem, match="manager1 cannot be a worker"):
        design([pinned()], {"manager1": {"role": "worker"}})
