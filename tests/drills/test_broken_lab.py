"""The first drill kills one of its machines; the second has to get a whole lab; the third cuts one off."""

import subprocess

from swarmdrill.base.messages import said
from swarmdrill.observe.verdicts import expect
from swarmdrill.pytestplugin.markers import scenario
from swarmdrill.swarm.cluster import Cluster


@scenario(id="kill-a-machine", title="Kill a machine")
def test_kill_a_machine(cluster: Cluster) -> None:
    """The container of the last manager dies, as a host that loses power."""
    victim = cluster.managers[-1]
    subprocess.check_call(["docker", "kill", f"swarmdrill-{cluster.lab.id}-{victim.name}"], stdout=subprocess.DEVNULL)
    victim.run("true")


@scenario(id="next-after-a-kill", title="The next scenario")
def test_next_scenario(cluster: Cluster) -> None:
    """Another lab, whole again."""
    cluster.wait_ready()


@scenario(id="cut-a-machine-off", title="Cut a machine off")
def test_cut_a_machine_off(cluster: Cluster) -> None:
    """One machine has no way to another one; every engine runs, and ssh gets everywhere."""
    machine, other = cluster.managers[:2]
    machine.run(f"ip route add blackhole {other.address}/32")
    try:
        expect((), said("the lab can be judged"), holds=False, observed=said("a swarm that is cut in two"))
    finally:
        machine.run(f"ip route delete blackhole {other.address}/32")
