"""A state backup of the simulated swarm, for `verify` and `upgrade --from-backup`.

The inspector cannot read a simulated Raft log, so the restore plan is built from the leader's objects.
"""

from base64 import b64decode
from collections.abc import Iterator
from types import SimpleNamespace

from fakes.simulator.commands.project import Project
from fakes.simulator.commands.real_backup import add_image_commands
from fakes.simulator.commands.transfers import pack, unpack
from fakes.simulator.daemon import Daemon
from fakes.simulator.handlers import Command
from fakes.simulator.state_directory import SWARM
from fakes.simulator.store import Store
from swarmdrill._internal.backup.inspector.objects import ObjectKind, StoredObject
from swarmdrill._internal.commands.verify import restore
from swarmdrill._internal.commands.verify.plan import BackedUpManager, RestorePlan


def plan_state_restore(project: Project, manager_count: int) -> RestorePlan:
    """Back up the first managers."""
    world = project.world
    world.sleep(60)  # lets the tasks start
    world.tick()
    daemons = [world.daemons[each.name] for each in project.cluster.machines]
    store = world.swarm_of(daemons[0]).store
    objects = tuple(_stored_objects(store))
    state = SimpleNamespace(
        index=1, objects=objects, of_kind=lambda kind: [each for each in objects if each.kind is kind]
    )
    members = tuple(_back_up(each, state) for each in daemons[:manager_count])
    has_quorum = manager_count > len(project.cluster.managers) / 2
    is_locked = bool(store.cluster["UnlockKey"])
    _add_restore_commands(project)
    return RestorePlan(members, not has_quorum, (), daemons[0].version, is_locked, backup_set=None)


def _back_up(daemon: Daemon, state: object) -> BackedUpManager:
    daemon.save()
    inspection = SimpleNamespace(identity=SimpleNamespace(node_id=daemon.part.identity.node), state=state, log=None)
    return BackedUpManager(daemon.name, daemon.address, daemon.files.below(SWARM), inspection)


def _stored_objects(store: Store) -> Iterator[StoredObject]:
    for each in store.all("node"):
        spec = each["Spec"]
        details = {"role": spec["Role"], "availability": spec["Availability"], "address": each["Status"]["Addr"]}
        yield StoredObject(ObjectKind.NODE, each["ID"], each["Description"]["Hostname"], version=1, details=details)
    for each in store.all("network"):
        yield StoredObject(ObjectKind.NETWORK, each["ID"], each["Name"], version=1, details={"driver": "overlay"})
    for each in store.all("service"):
        spec = each["Spec"]
        image, replicas = spec["TaskTemplate"]["ContainerSpec"]["Image"], spec["Mode"]["Replicated"]["Replicas"]
        details = {"image": image, "mode": "replicated", "replicas": replicas}
        yield StoredObject(ObjectKind.SERVICE, each["ID"], spec["Name"], version=1, details=details)
    for each in store.all("task"):
        details = {"service": each["ServiceID"], "desired": each["DesiredState"]}
        yield StoredObject(ObjectKind.TASK, each["ID"], "", version=1, details=details)


def _add_restore_commands(project: Project) -> None:
    def extract(command: Command) -> None:
        unpack(b64decode(command.stdin).decode(), command.daemon.files, f"{SWARM}/")

    project.patch.setattr(restore, "repack_state", lambda files: pack(files).encode())
    handlers = project.handlers
    add_image_commands(handlers)
    handlers.perform(rf"rm -rf {SWARM} \S+; mkdir .*", lambda command: command.daemon.files.remove(f"{SWARM}/*"))
    handlers.perform(rf"base64 --decode \| tar .* --directory={SWARM}", extract)
