"""The course of one drill: what is drilled, who plays which part, what was found so far."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from swarmdrill.base.messages import Message, said
from swarmdrill.drill.backups.flaws import Watched
from swarmdrill.drill.backups.kept import TakenBackup
from swarmdrill.drill.recovery_times import RecoveryTimes
from swarmdrill.drill.request.coded import CodedBackup
from swarmdrill.drill.request.compose_file import ComposeFile
from swarmdrill.drill.request.drill_file import Drill, ReadDrill
from swarmdrill.drill.stage.cast import Cast
from swarmdrill.drill.stage.procedure import DrilledProcedure, drilled
from swarmdrill.drill.stage.steps import StepRunner
from swarmdrill.drill.watch import probes, serving
from swarmdrill.drill.watch.canary import DrawnCanaries
from swarmdrill.drill.watch.pulse import Pulse
from swarmdrill.judge.observation import PROBE_SERVICE, Observation
from swarmdrill.judge.reasons import Reason
from swarmdrill.judge.recording import Checkpoint
from swarmdrill.judge.volatile import Field
from swarmdrill.observe.tasks import TaskReader
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine
from swarmdrill.workload.probes import Probed

RUNNING_SECONDS = 120


@dataclass(frozen=True)
class Order:
    """The user's drill, with its compose files by stack and the class that it names; `environment` has passwords."""

    drill: ReadDrill
    stacks: Mapping[str, ComposeFile]
    as_host: bool = False
    coded: CodedBackup | None = None
    environment: Mapping[str, str] = field(default_factory=dict, repr=False)


@dataclass
class Course:
    """A drill that goes on.

    Args:
        cast: which machine plays which part; it changes when backups begin and machines are lost.
        service: the harness's own, with a task on every machine: whether tasks find each other is asked there.
        canaries: what that service reads; None where the procedure makes objects anew, since it knows only the user's.
        images: the ids of the images that the user's services ran before the backup, by name.
        expected: how many answers of each probe have to be good.
        struck: whether the disaster has begun.
        found: the reasons so far.
        doubts: why this drill cannot say whether the procedure is good, so far.
        aside: the fields of objects that are never compared: where engines differ, whoever leads shows its own.
        baseline: what worked before the first action.
        checkpoints: the result of each recovery wait so far.
    """

    order: Order
    client: Machine
    cast: Cast
    steps: StepRunner
    procedure: DrilledProcedure
    pulse: Pulse
    service: Probed = field(default_factory=lambda: Probed(PROBE_SERVICE, PROBE_SERVICE))
    canaries: DrawnCanaries | None = None
    images: Mapping[str, str] = field(default_factory=dict)
    backups: list[TakenBackup] = field(default_factory=list)
    watched: Watched = field(default_factory=dict)
    expected: Mapping[str, int] = field(default_factory=dict)
    struck: bool = False
    way_back: RecoveryTimes | None = None
    found: list[Reason] = field(default_factory=list)
    doubts: list[Message] = field(default_factory=list)
    aside: Sequence[Field] = ()
    baseline: Observation = field(default_factory=lambda: Observation({}))
    tasks: TaskReader = field(default_factory=TaskReader)
    checkpoints: list[Checkpoint] = field(default_factory=list)

    @classmethod
    def of(cls, order: Order, cluster: Cluster, client: Machine) -> "Course":
        """The course of a drill that begins on these machines."""
        drill = order.drill.drill

        def full_names(service: str) -> tuple[str, ...]:
            return (service, *(f"{stack}_{service}" for stack in order.stacks))

        pulse = Pulse(
            cluster, client, probes.runnable(drill.probes, order.stacks), full_names, cluster.lab.directory / "mark"
        )
        steps = StepRunner(drill.variables)
        return cls(order, client, Cast.now(cluster, client), steps, drilled(drill, order.coded, steps), pulse)

    @property
    def drill(self) -> Drill:
        """What the user's file says."""
        return self.order.drill.drill

    @property
    def same_ids(self) -> bool:
        """Whether objects have to keep their ids: a restore, and no re-creation."""
        return self.drill.judge.ids == "same"

    def wait_good(self, seconds: float = RUNNING_SECONDS) -> None:
        """Wait until as many probes are good as have to be. Raises ConditionNotMet after `seconds` (scaled)."""
        if self.expected:
            wait, expected = self.cast.cluster.wait, self.expected
            what = said("the probes pass")
            wait(what, lambda: serving.good_now(self.pulse.fresh(), expected), seconds=seconds)
