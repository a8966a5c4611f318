"""Deploying the user's own stack file is no flaw of a procedure, even where the lab cannot run that file."""

from types import SimpleNamespace

import pytest

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.state import ClusterState, SwarmObject
from swarmdrill._internal.request.compose_file import Adaptation
from swarmdrill._internal.request.stacks.undone_substitutions import require_substitutions_kept

VIP = {}, {"EndpointSpec": {"Mode": "vip"}}
ROUND_ROBIN = {"deploy": {"endpoint_mode": "dnsrr"}}, {"EndpointSpec": {"Mode": "dnsrr"}}


# Like the constants above, these return a setting in its two forms: in a stack file, and in a service's spec.
def port(mode):
    return {"ports": [{"mode": mode}]}, {"EndpointSpec": {"Ports": [{"PublishMode": mode}]}}


def image(name):
    return {"image": name}, {"TaskTemplate": {"ContainerSpec": {"Image": name}}}


def constraint(text):
    return {"deploy": {"placement": {"constraints": [text]}}}, {"TaskTemplate": {"Placement": {"Constraints": [text]}}}


SUBSTITUTIONS = [
    (VIP, ROUND_ROBIN),
    (port("ingress"), port("host")),
    (image("shop"), image("stand-in")),
    (constraint("node.hostname == db1"), constraint("node.hostname == worker1")),
]


def check(own, deployed, restored, stand_ins=()):
    adaptation = Adaptation({"services": {"web": deployed[0]}}, stand_ins=frozenset(stand_ins))
    stack = SimpleNamespace(services={"web": own[0]}, adaptation=adaptation)
    states = (
        ClusterState((SwarmObject("service", "app_web", "", {"Spec": spec}),)) for _, spec in (deployed, restored)
    )
    require_substitutions_kept({"app": stack}, *states, [Reason(Cause.DATA_EMPTY, "app_data is empty")])


@pytest.mark.parametrize(("own", "substitute"), SUBSTITUTIONS)
def test_only_the_return_of_a_replaced_setting_is_the_labs_fault(own, substitute):
    check(own, deployed=substitute, restored=substitute)
    check(own, deployed=own, restored=substitute)
    check(substitute, deployed=substitute, restored=own)
    with pytest.raises(
        LabBroken, match=r"deployed app_web as your stack file says.*into the stack file.*app_data is empty"
    ):
        check(own, deployed=substitute, restored=own)


def test_replaced_stand_in_gets_its_own_advice():
    with pytest.raises(LabBroken, match="run the drill without stand-ins"):
        check(image("shop"), deployed=image("stand-in"), restored=image("shop"), stand_ins=["web"])
