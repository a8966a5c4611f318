"""Random sequences of backups, changes, restores and restarts, compared with the model."""

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload.stack import Stack
from swarmdrill._internal.observe.assertions import expect, require
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.pytestplugin.markers import scenario
from swarmdrill._internal.scenario_support.sequences.lab_subject import SubjectFactory
from swarmdrill._internal.scenario_support.sequences.search import search


@scenario(
    id="random-sequences",
    revision=1,
    title=message("Random sequences against the model"),
    severity="critical",
    restarts=6,
)
def test_random_sequences(
    cluster: Cluster, procedure: DocumentProcedure, stack: Stack, drill_settings: Settings
) -> None:
    """Run random sequences of backups, changes, restores and restarts, and check each result against the model.

    `--examples` sets the number of sequences. After each step that starts managers, the cluster must show a state that
    the model allows for their log positions. The first sequence that contradicts the model is shrunk: up to 60 shorter
    ones are run, and the shortest that still contradicts it is reported as evidence.
    """
    names = [machine.name for machine in cluster.managers]
    stage = SubjectFactory(cluster, procedure, stack.compose_file)

    found = search(stage, names, examples=drill_settings.examples, database=drill_settings.reports_dir / "sequences")

    trace.observe(message("results of the sequences"), found.describe())
    found.record_trial()
    expect(
        (), message("every sequence ends as the model allows"), holds=not found.contradiction, observed=found.describe()
    )
    require(
        message("the requested number of sequences ran"),
        holds=found.sequence_count == drill_settings.examples,
        observed=message("{played}", played=found.sequence_count),
    )
