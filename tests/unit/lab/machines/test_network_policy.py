"""A lab is isolated before it boots. Only a lab for built-in content boots on a host that cannot isolate it."""

from dataclasses import replace

import pytest

from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import quoted
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.lab.machines import network_policy, vagrant
from swarmdrill._internal.lab.machines.containers import firewall
from swarmdrill._internal.lab.machines.containers.provider import Containers
from swarmdrill._internal.lab.machines.isolation import Destination
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.machines.planning import make_plan
from swarmdrill._internal.lab.swarm.boot import boot


class Booted(Exception):
    """Ends a boot at the point where Vagrant would start the machines."""


@pytest.fixture
def settings(tmp_path):
    return Settings.read({"state_dir": str(tmp_path)}, lambda _: None)


@pytest.fixture
def lab(tmp_path, monkeypatch):
    """A lab that can be planned without an engine."""
    monkeypatch.setattr(Containers, "require", lambda _: None)
    monkeypatch.setattr(Containers, "require_room", lambda *_: None)
    monkeypatch.setattr(Containers, "claim_network", lambda *_: ("net", "10.213.7.0/24"))
    monkeypatch.setattr(Containers, "machine_options", lambda *_: {"image": "node"})
    monkeypatch.setattr(Containers, "prepare", lambda *_: "node")

    def up(lab, _clock):
        raise Booted(network_policy.has_firewall(lab))

    monkeypatch.setattr(vagrant, "up", up)
    monkeypatch.setattr("swarmdrill._internal.lab.swarm.boot._SLOW_IMPORTS", ())  # they run ldconfig
    lab = Lab(tmp_path / "labs" / "default")
    with lab.lock():
        yield lab


@pytest.fixture
def allow_lists(monkeypatch):
    """The allow-list of each firewall that was started."""
    started = []
    monkeypatch.setattr(firewall, "start", lambda _host, _plan, _labels, allowed: started.append(allowed))
    return started


@pytest.fixture
def _host_without_firewall(monkeypatch):
    def start(*_):
        raise LabBroken(quoted("no NFLOG"))

    monkeypatch.setattr(firewall, "start", start)
    monkeypatch.setattr(firewall, "probe", lambda *_: "no NFLOG")


@pytest.mark.usefixtures("allow_lists")
@pytest.mark.parametrize(("network", "is_isolated"), [("isolated", True), ("open", False)])
def test_the_firewall_is_up_before_any_machine_and_only_open_nodes_may_pull(lab, settings, network, is_isolated):
    with pytest.raises(Booted) as booted:
        boot(lab, replace(settings, network=network, registry=True), Clock())
    assert booted.value.args == (is_isolated,)
    assert lab.plan().registry is not is_isolated


def test_a_lab_for_built_in_content_is_isolated_too(lab, settings, allow_lists):
    with pytest.raises(Booted):
        boot(lab, settings, Clock(), needs_isolation=False)
    assert allow_lists == [[]]


@pytest.mark.usefixtures("_host_without_firewall")
def test_a_host_that_cannot_isolate_boots_only_built_in_content(lab, settings):
    with pytest.raises(UsageProblem, match=r"no NFLOG\n.*--network=open"):
        network_policy.require_isolating_host(settings)
    network_policy.require_isolating_host(replace(settings, network="open"))
    with pytest.raises(LabBroken, match="--network=open"):
        boot(lab, settings, Clock())
    with pytest.raises(Booted):
        boot(lab, settings, Clock(), needs_isolation=False)
    assert not network_policy.has_firewall(lab)


@pytest.mark.parametrize(("running", "requested"), [("open", "isolated"), ("isolated", "open")])
def test_a_running_lab_keeps_its_network(lab, settings, running, requested):
    make_plan(lab, replace(settings, network=running))
    with pytest.raises(UsageProblem, match="swarmdrill down"):
        boot(lab, replace(settings, network=requested), Clock())


def test_an_allow_list_replaces_the_earlier_one(lab, settings, allow_lists):
    make_plan(lab, settings)
    network_policy.isolate(lab, ["host:5000"])
    assert not network_policy.enforces(lab, [])
    network_policy.isolate(lab)
    assert network_policy.enforces(lab, [])
    assert allow_lists == [[Destination("10.213.7.1", 5000)], []]
