"""Load large images on one node of a new lab, and copy its image store to the others.

`docker load` writes each layer twice and hashes it, which costs several times as much as copying the result. Each node
gets its own complete copy, so a step can run any image anywhere, and a node can lose its images alone.
"""

import json
import shlex
from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context
from dataclasses import dataclass
from functools import partial

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.background import in_background
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import message, summarize_error
from swarmdrill._internal.execution.images.loading import (
    LOAD_PURPOSE,
    LOAD_SECONDS,
    ImageArchive,
    collect_archives,
    load_archive,
    needs_built_in_copy,
)
from swarmdrill._internal.execution.images.streams import start_receiver
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.reset import reset
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import LoadedDrill

MIN_SAVED_BYTES = 400_000_000  # loading less than this on the other nodes is quicker than restarting the engines
_PARALLEL_LOADS = 4
# The containerd image store keeps its index in a live database, so only this driver's store can be copied.
_DRIVER = "overlay2"
_STORE_DIRECTORIES = f"image {_DRIVER}"
_STAGING_DIRECTORY = "incoming-images"
# Extended attributes hold file capabilities, and mark the directories that a layer replaces.
_TAR = "tar --blocking-factor=256 --numeric-owner --xattrs --xattrs-include='*' --warning=no-timestamp"
_INSTALL_STORE = f"rm -r {_STORE_DIRECTORIES} && mv {_STAGING_DIRECTORY}/* . && rmdir {_STAGING_DIRECTORY}"


@dataclass(frozen=True)
class _Store:
    """The properties in which two nodes must agree before one's image store may replace the other's."""

    engine_version: str
    driver: str
    data_root: str
    container_count: int
    images: frozenset[str]


def share_images(drill: LoadedDrill, stacks: Mapping[str, ComposeFile], cluster: Cluster) -> list[str]:
    """Give all nodes the images, if copying is possible and quicker. Return the archives' names, or else none.

    The swarm must be unused: an engine reads its store only as it starts, so the swarm is formed again.
    Raises LabBroken.
    """
    source, *others = cluster.machines
    if not others or needs_built_in_copy(stacks, cluster.lab):
        return []
    archives = [each for each in collect_archives(drill, stacks, cluster.lab) if not each.is_for_lab_registry]
    total_bytes = sum(each.file.stat().st_size for each in archives if each.file.exists())
    if total_bytes * len(others) < MIN_SAVED_BYTES:
        return []
    store, *different_stores = set(cluster.on_each(_read_store, cluster.machines).values())
    if different_stores or store.driver != _DRIVER or store.container_count:
        return []
    root = shlex.quote(store.data_root)
    with trace.phase("load the images on {node}, and copy them to {machines:,}", node=source, machines=others):
        try:
            _load_all(archives, source, cluster.lab)
            cluster.on_each(partial(_copy_store, cluster.lab, root, source), others)
        except (UsageProblem, LabBroken) as problem:  # for example, parallel loads need more disk space
            trace.notify(message("each node loads the images itself"), summarize_error(problem))
            cluster.on_each(lambda node: node.run(f"rm -rf {root}/{_STAGING_DIRECTORY}", timeout=LOAD_SECONDS), others)
            return []
        cluster.on_each(lambda node: node.run(f"cd {root} && {_INSTALL_STORE}", why=LOAD_PURPOSE), others)
    expected = _read_store(source)
    reset(cluster, keep_images=True)
    is_complete = all(each == expected for each in cluster.on_each(_read_store, others).values())
    return [each.name for each in archives] if is_complete else []


def _read_store(node: Machine) -> _Store:
    """Describe a node's image store. Raises LabBroken."""

    def ask(*words: str) -> str:
        reply = node.engine.docker(*words, why=LOAD_PURPOSE)
        if not reply.succeeded:
            raise LabBroken(reply.describe())
        return reply.stdout

    info = json.loads(ask("info", "--format={{json .}}"))
    images = ask("images", "--all", "--format={{.ID}} {{.Repository}}:{{.Tag}}").splitlines()
    return _Store(info["ServerVersion"], info["Driver"], info["DockerRootDir"], info["Containers"], frozenset(images))


def _load_all(archives: Sequence[ImageArchive], node: Machine, lab: Lab) -> None:
    """Load the host's images in parallel. The user's archives follow in order, because they may repeat a tag."""
    exported = [each for each in archives if each.image]
    exported.sort(key=lambda each: each.file.stat().st_size, reverse=True)
    pool = ThreadPoolExecutor(_PARALLEL_LOADS)
    try:
        loads = [pool.submit(copy_context().run, load_archive, each, node, lab) for each in exported]
        errors = [error for load in loads if (error := load.exception())]
    finally:
        pool.shutdown(wait=False, cancel_futures=True)  # Ctrl-C must not wait for the loads
    if errors:
        raise errors[0]
    for archive in archives:
        if not archive.image:
            load_archive(archive, node, lab)


def _copy_store(lab: Lab, root: str, source: Machine, target: Machine) -> None:
    """Copy the store into the target's staging directory. `root` is the quoted data root. Raises LabBroken."""
    receiver = start_receiver(target, lab.plan())
    staging = f"{root}/{_STAGING_DIRECTORY}"
    pack = f"{_TAR} --create --directory={root} {_STORE_DIRECTORIES}"
    send = f"{{ cat && {pack}; }} > /dev/tcp/{receiver.address}/{receiver.port}"  # `cat` sends the token
    # With --ignore-zeros, tar reads to the end of the stream and does not cut the sender off.
    unpack = f"{_TAR} --extract --read-full-records --ignore-zeros --directory={staging} < {receiver.pipe}"
    run_sender = partial(source.shell.run, send, why=LOAD_PURPOSE, timeout=LOAD_SECONDS, stdin=receiver.token)
    with in_background(run_sender) as sent:
        unpacked = target.run(f"mkdir {staging} && {unpack}", why=LOAD_PURPOSE, timeout=LOAD_SECONDS)
    if warnings := sent.result().stderr + unpacked.stderr:  # tar exits 0 even if it could not set an attribute
        raise LabBroken(message("{name}: {why}", name=target, why=warnings.strip()))
