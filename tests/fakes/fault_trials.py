"""Small observations of fault drills: a swarm of one manager whose volumes each hold one marker file."""

from swarmdrill._internal.judge.data_model import DataBaseline, DataState, FileGroup, NodeCopy, Store
from swarmdrill._internal.judge.faults.names import Fault
from swarmdrill._internal.judge.faults.observation import (
    BackupObservation,
    FaultRecording,
    FaultTrial,
    RestoreObservation,
    StepResults,
)
from swarmdrill._internal.judge.observation import Baseline, MachineReport, Observation
from swarmdrill._internal.judge.recording import Checkpoint

EXIT_0, EXIT_1 = StepResults(), StepResults(("manager1: exit status 1",), ("tar: No space left on device",))


def swarm(*, is_running):
    now = Observation({"manager1": MachineReport(True, is_running)}, "manager1" if is_running else "")
    return Checkpoint("backup", Baseline(now), now, ("check_leader", "check_engines"))


RUNNING, STOPPED = swarm(is_running=True), swarm(is_running=False)


def volumes(survived=(), **contents):
    """Return a comparison of volumes with one generation. Each keyword gives the condition of a volume's marker."""
    stores = tuple(Store("volume", name, f"/{name}", "files") for name in contents)
    originals = tuple(NodeCopy(name, "manager1") for name in contents)
    data = DataBaseline(stores, originals, survived=dict.fromkeys(survived, ("manager1",)))
    copies = (
        NodeCopy(name, "manager1", files={"manager1": (FileGroup("marker", each),)}) for name, each in contents.items()
    )
    now = Observation({}, data=DataState(tuple(copies)))
    return Checkpoint("restore", Baseline(now, data=data), now, ("check_data",))


GOOD_BACKUP = BackupObservation(EXIT_0, 1, swarm=RUNNING)
HARMLESS_FAILED_BACKUP = BackupObservation(EXIT_1, 0, is_unchanged=True, swarm=RUNNING)
GOOD_RESTORE = RestoreObservation(EXIT_0, RUNNING, {"attempt": volumes(db="same")})


def trial(fault=Fault.DESTINATION_FULL, backup=HARMLESS_FAILED_BACKUP, next_backup=GOOD_BACKUP, **more):
    return FaultTrial(fault, "a test write failed", backup=backup, next_backup=next_backup, **more)


def recording(*trials, final_restore=GOOD_RESTORE, **more):
    return FaultRecording((), first_backups=(GOOD_BACKUP,), trials=trials, final_restore=final_restore, **more)
