"""What a leader and the nodes do by themselves: nodes are ready or down, tasks are made, start, fail and end."""

from collections import Counter
from collections.abc import Iterator, Mapping
from ipaddress import ip_interface
from typing import Any

from pretended.world.daemon import IMAGE, Container, Daemon
from pretended.world.identity import hex_of, id_of
from pretended.world.lies import Lie
from pretended.world.store import Store
from pretended.world.wal import Change, Object

# For a node's agent to find the new leader, and for a leader to give up on one that does not come.
SESSION_SECONDS = 4.0
GIVEN_UP_SECONDS = 25.0
RESTARTED_TWICE = 2
# Before a task that failed is made anew.
RETRY_SECONDS = 5.0
DETACHED = "cannot create a swarm scoped network when swarm is not active"
LEFT_OVER = "network sandbox join failed: subnet sandbox join failed: error creating vxlan interface: file exists"
NOT_YET = "cannot create a swarm scoped network when swarm is not active"
# A task that fits no node is on none.
NOWHERE, NO_PLACE = "", "no suitable node (scheduling constraints not satisfied on 3 nodes)"
MESSAGE_BYTES = 4 << 20
SERVICE, TASK = "com.docker.swarm.service.name", "com.docker.swarm.task.id"


class Round:
    """One look of a leader at all that should be, with the nodes that it has heard of: `changes` is what to write."""

    def __init__(self, store: Store, since: float, engines: Mapping[str, Daemon], now: float, lies: set[Lie]) -> None:
        self.store, self.since, self.now, self.lies = store, since, now, lies
        # By node id; those whose agents have found the leader.
        self.heard = {
            node: engine
            for node, engine in engines.items()
            if engine.part and now >= max(since, engine.part.since) + SESSION_SECONDS
        }
        self._coming = engines.keys() - self.heard.keys()
        self.changes: list[Change] = []

    def go(self) -> list[Change]:
        """Everything once."""
        self._nodes()
        if self.changes:  # tasks follow the nodes
            return self.changes
        self._old_tasks()
        self._containers()
        if not self.changes:
            for service in self.store.all("service"):
                self.changes += self._missing(service)
        return self.changes

    def _nodes(self) -> None:
        """A node that the leader hears is ready, and says where it is and what it is called."""
        for node in self.store.all("node"):
            known = node["Status"]["State"]
            if node["ID"] in self.heard:
                state = "ready"
            elif node["ID"] in self._coming:
                state = known
            else:
                state = (
                    "ready"
                    if Lie.ALL_IS_WELL in self.lies
                    else "unknown"
                    if known == "unknown" and self.now < self.since + GIVEN_UP_SECONDS
                    else "down"
                )
            now = {**node, "Status": {**node["Status"], "State": state}}
            if engine := self.heard.get(node["ID"]):
                now["Status"]["Addr"] = engine.address
                now["Description"] = {"Hostname": self._name(engine), "Engine": {"EngineVersion": engine.version}}
            if now != node:
                self.changes.append(("node", node["ID"], now))

    def _name(self, engine: Daemon) -> str:
        """By what name an engine is listed."""
        upgraded = [each.name for each in self.heard.values() if each.exchanged]
        return min(upgraded) if engine.exchanged and Lie.NAMES_ARE_MIXED in self.lies else engine.name

    def _old_tasks(self) -> None:
        """Tasks end with their service and their node, and one that its node does not run has failed."""
        for task in self.store.all("task"):
            if not task["NodeID"] and self.store.get("service", task["ServiceID"]):
                continue
            node = self.store.get("node", task["NodeID"])
            if node is None and Lie.TASKS_OUTLIVE_NODES in self.lies:
                continue
            if not self.store.get("service", task["ServiceID"]) or node is None:
                self.changes.append(("task", task["ID"], None))
            elif task["NodeID"] in self.heard:
                self._on_its_node(task, self.heard[task["NodeID"]])
            elif node["Status"]["State"] == "down" and task["DesiredState"] == "running":
                self._put(task, desired="shutdown")

    def _on_its_node(self, task: Object, engine: Daemon) -> None:
        state, wanted = task["Status"]["State"], task["DesiredState"] == "running"
        there = task["Status"]["ContainerStatus"].get("ContainerID", "") in engine.containers
        if state == "running" and not there:
            self._put(task, state="failed" if wanted else "shutdown", desired="shutdown")
        elif state == "running" and not wanted:
            del engine.containers[task["Status"]["ContainerStatus"]["ContainerID"]]
            self._put(task, state="shutdown")
        elif state == "assigned" and wanted and Lie.TASKS_NEVER_START not in self.lies:
            self._begin(task, engine)

    def _network_error(self, engine: Daemon) -> str:
        if Lie.INTERFACES_STAY in self.lies and engine.starts > RESTARTED_TWICE and not engine.freed:
            return LEFT_OVER
        # It is a race, which an engine loses at every second start.
        lost = engine.part and engine.part.unlocked and engine.starts % 2 == 0
        return DETACHED if Lie.UNLOCK_DETACHES in self.lies and lost else ""

    def _begin(self, task: Object, engine: Daemon) -> None:
        if error := self._network_error(engine):
            self._put(task, state="rejected", desired="shutdown", error=error)
            return
        if IMAGE not in engine.images:
            self._put(task, state="rejected", desired="shutdown", error="No such image: nginx:latest")
            return
        service = self.store.get("service", task["ServiceID"])
        assert service is not None
        spec = service["Spec"]["TaskTemplate"]
        if Lie.MESSAGES_ARE_SMALL in self.lies and self._size(spec["ContainerSpec"]) > MESSAGE_BYTES:
            engine.says("agent: session failed: received message larger than max", self.now, "error")
            return
        if Lie.SUBNETS_ARE_STRICT in self.lies and engine.exchanged and (wrong := self._wrong_subnets(spec)):
            self._put(task, state="rejected", desired="shutdown", error=f"invalid network config: {wrong[0]}")
            return
        if _once(service) and engine.was_member and Lie.NEWCOMERS_ARE_READY not in self.lies:
            self._put(task, state="rejected", desired="shutdown", error=NOT_YET)
            return
        container = Container(
            hex_of("container", task["ID"]),
            {SERVICE: service["Spec"]["Name"], TASK: task["ID"], **service["Spec"]["Labels"]},
            self._files(spec["ContainerSpec"]),
        )
        if waiting := engine.prepared.get(service["Spec"]["Name"]):
            if waiting[1] == engine.starts:
                return
            del engine.prepared[service["Spec"]["Name"]]
            container.id, container.registered = waiting[0].id, Lie.PREPARED_TASKS_KEEP_NAMES in self.lies
        engine.containers[container.id] = container
        self._put(task, state="running", container=container.id)

    def _size(self, spec: Mapping[str, Any]) -> int:
        """How many bytes a node is told of a task's configs and secrets."""
        return sum(map(len, self._files(spec).values()))

    def _wrong_subnets(self, spec: Mapping[str, Any]) -> list[str]:
        """The subnets of a task's networks that are written as addresses."""
        networks = [self.store.get("network", each["Target"]) for each in spec["Networks"]]
        subnets = [str(each["IPAM"]["Config"][0]["Subnet"]) for each in networks if each]
        return [each for each in subnets if str(ip_interface(each).network) != each]

    def _files(self, spec: Mapping[str, Any]) -> dict[str, str]:
        """What a task sees of secrets and configs."""
        found = {}
        for kind, folder in (("secret", "/run/secrets/"), ("config", "/")):
            for mounted in spec.get(f"{kind.title()}s", ()):
                content = self.store.get("content", mounted[f"{kind.title()}ID"])
                path = mounted["File"]["Name"]
                found[path if path.startswith("/") else folder + path] = str(content["Text"]) if content else ""
        return found

    def _put(self, task: Object, *, state: str = "", desired: str = "", error: str = "", container: str = "") -> None:
        status = {**task["Status"], "State": state or task["Status"]["State"], "Err": error, "Timestamp": self.now}
        if container:
            status["ContainerStatus"] = {"ContainerID": container}
        self.changes.append(
            ("task", task["ID"], {**task, "Status": status, "DesiredState": desired or task["DesiredState"]})
        )

    def _containers(self) -> None:
        """A node that was told which tasks it has runs no others."""
        if Lie.WORKERS_KEEP_ALL in self.lies:
            return
        for engine in self.heard.values():
            for id_, container in tuple(engine.containers.items()):
                if TASK in container.labels and not self.store.get("task", container.labels[TASK]):
                    del engine.containers[id_]

    def _missing(self, service: Object) -> Iterator[Change]:
        """The tasks that a service should have and has not; more than it should have are ended."""
        all_ = [task for task in self.store.all("task") if task["ServiceID"] == service["ID"]]
        wanted = [task for task in all_ if task["DesiredState"] == "running"]
        failed = [task for task in all_ if task["Status"]["State"] in ("failed", "rejected")]
        if any(self.now < task["Status"]["Timestamp"] + RETRY_SECONDS for task in failed if task["Status"]["Err"]):
            return
        nodes = [node for node in self.store.all("node") if node["Status"]["State"] == "ready"]
        ready = [node["ID"] for node in nodes if _fits(node, service)]
        if moved := self._moved(wanted, {node["ID"] for node in nodes} - set(ready), ready):
            yield from moved
            return
        if "Global" in service["Spec"]["Mode"]:
            had = {task["NodeID"] for task in (all_ if _once(service) else wanted)}
            places = [(node, 0) for node in ready if node not in had]
        else:
            count = service["Spec"]["Mode"]["Replicated"]["Replicas"]
            if Lie.TASKS_SPREAD in self.lies and (busy := self._uneven(ready, wanted)):
                yield "task", busy["ID"], {**busy, "DesiredState": "shutdown"}
            for surplus in wanted[count:]:
                yield "task", surplus["ID"], {**surplus, "DesiredState": "shutdown"}
            places = self._least_loaded(ready or [NOWHERE], wanted, failed, count)
        for node, slot in places:
            id_ = id_of("task", service["ID"], node, slot, len(all_), self.now)
            yield "task", id_, _task(id_, service, node, slot, self.now)

    def _moved(self, wanted: list[Object], unfit: set[str], ready: list[str]) -> list[Change]:
        """Tasks on a node that no longer fits end, and one that waits for a machine gets the first that fits."""
        changes: list[Change] = []
        for task in wanted:
            if task["NodeID"] in unfit:
                changes.append(("task", task["ID"], {**task, "DesiredState": "shutdown"}))
            elif not task["NodeID"] and ready and Lie.TASKS_ARE_GIVEN_UP not in self.lies:
                status = {**task["Status"], "State": "assigned", "Err": ""}
                changes.append(("task", task["ID"], {**task, "NodeID": ready[0], "Status": status}))
        return changes

    @staticmethod
    def _uneven(ready: list[str], wanted: list[Object]) -> Object | None:
        """A task of the busiest node, where another one has two fewer."""
        load = Counter(dict.fromkeys(ready, 0))
        load.update(task["NodeID"] for task in wanted)
        busiest = max(load, key=lambda each: load[each], default="")
        if not load or load[busiest] - min(load.values()) < 2:
            return None
        return next(task for task in wanted if task["NodeID"] == busiest)

    @staticmethod
    def _least_loaded(
        ready: list[str], wanted: list[Object], failed: list[Object], count: int
    ) -> list[tuple[str, int]]:
        """A node and a number for each task that is missing."""
        load = Counter(task["NodeID"] for task in wanted)
        failures = Counter(task["NodeID"] for task in failed if task["Status"]["Err"])
        places = []
        for slot in sorted(set(range(1, count + 1)) - {task["Slot"] for task in wanted}):
            if ready:
                node = min(ready, key=lambda each: (failures[each], load[each], ready.index(each)))
                load[node] += 1
                places.append((node, slot))
        return places


def _fits(node: Object, service: Object) -> bool:
    """Whether a node is what the service's constraints ask for."""
    known = {
        "node.id": node["ID"],
        "node.hostname": node["Description"]["Hostname"],
        "node.role": node["Spec"]["Role"],
        **{f"node.labels.{key}": value for key, value in node["Spec"]["Labels"].items()},
    }
    asked = service["Spec"]["TaskTemplate"].get("Placement", {}).get("Constraints", ())
    return all(known.get(what) == value for what, _, value in (each.partition("==") for each in asked))


def _once(service: Object) -> bool:
    """Whether a task of the service that has ended has no successor."""
    policy = service["Spec"]["TaskTemplate"].get("RestartPolicy", {})
    return bool(policy.get("Condition") == "none")


def _task(id_: str, service: Object, node: str, slot: int, now: float) -> Object:
    return {
        "ID": id_,
        "ServiceID": service["ID"],
        "NodeID": node,
        "Slot": slot,
        "DesiredState": "running",
        "Status": {
            "State": "assigned" if node else "pending",
            "Err": "" if node else NO_PLACE,
            "Timestamp": now,
            "ContainerStatus": {},
        },
        "Spec": service["Spec"]["TaskTemplate"],
    }
