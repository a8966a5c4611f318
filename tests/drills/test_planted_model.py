"""Check on a real cluster that random sequences of backups and restores expose a deliberately wrong Raft model.

The search must find a sequence that contradicts the model, and then shorten it.

It takes an hour: `.venv/bin/pytest tests/drills/test_planted_model.py --examples=10`. The unit tests simulate it.
"""

from collections.abc import Mapping
from pathlib import Path

from swarmdrill._internal.backup.raft.model import LogPosition, Prediction, ReplicaFate, StartOutcome
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload.example_stack import write_compose_file, write_index
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.pytestplugin.markers import scenario
from swarmdrill._internal.scenario_support.sequences.lab_subject import SubjectFactory
from swarmdrill._internal.scenario_support.sequences.search import search

SHORTEST_SEQUENCE = ["back up", "change", "stop all", "restore", "start all"]


def newest_wins(logs: Mapping[str, LogPosition]) -> Prediction:
    """Predict that the newest state always wins (claim D6), which is wrong if most managers are restored."""
    newest = max(logs.values(), key=lambda log: log.recency_key)
    # `ALIKE` means that all managers end with the same log.
    outcomes = frozenset({StartOutcome(newest.state_name, ReplicaFate.ALIKE)})
    return Prediction(usual_outcomes=outcomes, possible_outcomes=outcomes, reasoning="the newest always wins")


@scenario(id="wrong-model", title="A wrong model is found out")
def test_wrong_model(cluster: Cluster, drill_settings: Settings, tmp_path: Path) -> None:
    """The shortest refuting sequence is: back up, change, stop all, restore, start all."""
    names = [machine.name for machine in cluster.managers]
    write_index(tmp_path)
    subject_factory = SubjectFactory(cluster, DocumentProcedure(), write_compose_file(tmp_path))

    # Elections are random, so a shortened sequence counts as harmless only after six passes.
    result = search(subject_factory, names, examples=drill_settings.examples, model=newest_wins, required_passes=6)

    trace.observe(message("results of the sequences"), result.describe())
    assert result.contradiction, result.describe()
    # The text starts with the actions, separated by semicolons. Compare them without managers and details.
    sequence, _, _ = result.contradiction.partition(": ")
    actions = [step.split(" manager")[0].split(" (")[0] for step in sequence.split("; ")]
    assert actions == SHORTEST_SEQUENCE, result.describe()
