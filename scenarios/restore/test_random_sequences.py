"""Random sequences of backups, changes, restores and restarts, compared with the model."""

from swarmdrill.base import trace
from swarmdrill.base.messages import said
from swarmdrill.base.settings import Settings
from swarmdrill.observe.verdicts import expect, require
from swarmdrill.procedures.document import DocumentProcedure
from swarmdrill.pytestplugin.markers import scenario
from swarmdrill.sequences.on_cluster import Stage
from swarmdrill.sequences.search import search
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.workload.stack import Stack


@scenario(
    id="random-sequences", revision=1, title=said("Random sequences against the model"), severity="critical", restarts=6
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
    stage = Stage(cluster, procedure, stack.compose_file)

    found = search(stage, names, examples=drill_settings.examples, database=drill_settings.reports_dir / "sequences")

    trace.observe(said("results of the sequences"), found.describe())
    found.record_trial()
    expect(
        (), said("every sequence ends as the model allows"), holds=not found.contradiction, observed=found.describe()
    )
    require(
        said("the requested number of sequences ran"),
        holds=found.played == drill_settings.examples,
        observed=said("{played}", played=found.played),
    )
