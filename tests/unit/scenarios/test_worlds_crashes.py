"""A scenario takes a silent engine as evidence against a claim about Docker only if the engine crashed by itself.
Otherwise it reports a broken lab.
"""

from pathlib import Path

import pytest

from fakes.clock import FakeClock
from fakes.simulator.simulation import Simulation
from fakes.verdict_checks.runner import ScenarioCase
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload.objects import configs
from swarmdrill._internal.observe.assertions import expecting

# The text of the panic that ends an engine. A killed engine logs none.
PANIC = "tocommit(9) is out of range"
NO_MEMORY = "out of memory"
KILLED = ""


def expect_every_manager_to_answer(cluster: Cluster) -> None:
    with expecting(("D1",), message("every manager answers")):
        cluster.on_each(lambda machine: configs(machine.engine), cluster.managers)


@pytest.mark.parametrize(
    ("panic_texts", "status", "outcome"),
    [
        ([], "passed", Outcome.HELD),
        ([PANIC], "failed", Outcome.REFUTED),
        ([PANIC, PANIC], "failed", Outcome.REFUTED),
        ([KILLED], "broken", Outcome.UNKNOWN),
        ([NO_MEMORY], "broken", Outcome.UNKNOWN),
        ([PANIC, KILLED], "broken", Outcome.UNKNOWN),
    ],
    ids=["healthy", "panic", "two panics", "killed", "out of memory", "panic and killed"],
)
def test_only_an_engine_panic_refutes_the_claim(
    panic_texts: list[str],
    status: str,
    outcome: Outcome,
    fake_time: FakeClock,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """Each of `panic_texts` ends one follower's engine in a simulated cluster. The remaining engines keep running.

    A panic is Docker's fault. A kill or a lack of memory is the lab's, and even one of those leaves the claim unknown.
    """

    def end_engines(world: Simulation, cluster: Cluster) -> None:
        for machine, panic_text in zip(cluster.followers(), panic_texts, strict=False):
            daemon = world.daemons[machine.name]
            if panic_text:
                daemon.panic(panic_text, fake_time.now)
            else:
                daemon.kill(fake_time.now)

    # Run `expect_every_manager_to_answer` in place of the scenario that `file` and `name` would load.
    monkeypatch.setattr(ScenarioCase, "scenario", staticmethod(expect_every_manager_to_answer))
    case = ScenarioCase(file="unused", name="unused", managers=5)
    record = case.run(fake_time, tmp_path, setup=end_engines).record
    assert record.status == status
    assert [each.outcome for each in record.verdicts] == [outcome]
    assert (PANIC in record.reason) is (outcome is Outcome.REFUTED)
