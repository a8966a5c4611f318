"""Reading a swarm's whole state despite concurrent changes, and comparing it object by object.

`swarm` holds the documents of a sample swarm, which a test may edit. `swarm.install_replies(engine)` makes the fake
engine answer with them, and returns the engine. `state.objects_with_prefix(prefix)` selects objects by `kind/name`.
"""

import json

import pytest

from fakes.engine import FakeEngine
from fakes.inspect_output.swarm import VXLAN, SampleSwarm, network, node
from fakes.simulator.docker.nodes import LEADERLESS_CLUSTER
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ClaimRefuted, ConditionNotMet, LabBroken
from swarmdrill._internal.base.events import Event, Observation
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.judge.volatile import VERSION_SPECIFIC_FIELDS, IgnoredField
from swarmdrill._internal.observe.assertions import expecting
from swarmdrill._internal.observe.state import (
    ClusterState,
    describe_differences,
    read_cluster_state,
    summarize_changes,
    wait_for_same_state,
)
from swarmdrill._internal.scenario_support.planted_losses import wait_until_detected

LEADERLESS = "Error response from daemon: rpc error: code = Unknown desc = The swarm does not have a leader."


def read_state(swarm: SampleSwarm, engine: FakeEngine) -> ClusterState:
    """Read the sample swarm as it is now, through the fake engine."""
    return read_cluster_state(swarm.install_replies(engine))


@pytest.fixture
def swarm() -> SampleSwarm:
    return SampleSwarm()


@pytest.fixture
def state(swarm: SampleSwarm, fake_engine: FakeEngine) -> ClusterState:
    """The state of the sample swarm before the test changes it."""
    return read_state(swarm, fake_engine)


class TestReading:
    """Reading retries if an object disappears or there is no leader."""

    NOT_FOUND = "Error response from daemon: network k0 not found"

    def test_every_object_is_read(self, state: ClusterState) -> None:
        assert [(str(each), each.id) for each in state.objects] == [
            ("cluster", "c1"),
            ("config/settings", "f1"),
            ("network/mesh", "k1"),
            ("node/manager1", "n1"),
            ("node/manager2", "n2"),
            ("secret/pw", "p1"),
            ("service/web", "s1"),
        ]
        assert state.cluster_id == "c1"
        assert state.describe().splitlines()[:2] == ["cluster c1", "config/settings f1"]

    def test_state_contains_no_secrets(self, swarm: SampleSwarm, state: ClusterState) -> None:
        # These are the join tokens and the unlock key. A one-letter value would match by chance, so it is skipped.
        assert not any(secret in repr(state) for secret in swarm.tokens_by_command.values() if len(secret) > 1)

    def test_unlock_key_is_not_requested_without_auto_lock(self, swarm: SampleSwarm, fake_engine: FakeEngine) -> None:
        assert swarm.cluster is not None
        swarm.cluster["Spec"]["EncryptionConfig"]["AutoLockManagers"] = False
        (cluster,) = read_state(swarm, fake_engine).objects_with_prefix("cluster")
        assert "UnlockKey" not in cluster.fields
        assert ("swarm", "unlock-key", "--quiet") not in fake_engine.client_calls

    def test_number_of_calls_is_bounded(self, state: ClusterState, fake_engine: FakeEngine) -> None:
        assert len(fake_engine.client_calls) <= 15, "the number of calls does not depend on the number of objects"

    def test_empty_swarm_has_only_cluster_and_nodes(self, swarm: SampleSwarm, fake_engine: FakeEngine) -> None:
        for objects in (swarm.services, swarm.secrets, swarm.configs, swarm.networks, swarm.tasks):
            objects.clear()
        assert read_state(swarm, fake_engine).names == {"cluster", "node/manager1", "node/manager2"}

    def test_binary_config_stays_base64(self, swarm: SampleSwarm, fake_engine: FakeEngine) -> None:
        swarm.configs[0]["Spec"]["Data"] = "/w=="
        config = read_state(swarm, fake_engine).objects_with_prefix("config/")[0]
        assert config.fields["Spec"]["Data"] == "/w=="

    @pytest.mark.parametrize("stderr", [NOT_FOUND, LEADERLESS], ids=["object removed", "no leader"])
    def test_transient_errors_are_retried(self, state: ClusterState, fake_engine: FakeEngine, stderr: str) -> None:
        fake_engine.fail_with(stderr, times=2)
        assert read_cluster_state(fake_engine) == state

    def test_docker_info_with_an_error_is_retried(self, state: ClusterState, fake_engine: FakeEngine) -> None:
        """Without a leader, `docker info` exits with 0 and an empty cluster, which would look like a loss."""
        healthy_info = fake_engine.docker("info").stdout
        answers = iter([json.dumps({"Error": LEADERLESS, "Cluster": LEADERLESS_CLUSTER})] * 2)
        fake_engine.set_reply("info", lambda _: next(answers, healthy_info))
        assert read_cluster_state(fake_engine) == state

    def test_persistent_error_times_out(self, state: ClusterState, fake_engine: FakeEngine) -> None:
        fake_engine.fail_with(self.NOT_FOUND)
        with pytest.raises(ConditionNotMet, match="the state cannot be read in full: network k0 not found"):
            read_cluster_state(fake_engine)
        with pytest.raises(ConditionNotMet, match="network k0 not found"):
            wait_for_same_state(fake_engine, state)

    def test_non_transient_daemon_error_refutes_the_expectation(self, fake_engine: FakeEngine) -> None:
        fake_engine.fail_with("Error response from daemon: This node is not a swarm manager.", times=1)
        with pytest.raises(ClaimRefuted, match="not a swarm manager"), expecting((), message("it is there")):
            read_cluster_state(fake_engine)

    def test_silent_engine_is_a_broken_lab(self, fake_engine: FakeEngine) -> None:
        fake_engine.fail_with("Cannot connect to the Docker daemon at unix:///var/run/docker.sock.", times=1)
        with pytest.raises(LabBroken, match="Cannot connect"), expecting((), message("it is there")):
            read_cluster_state(fake_engine)


class TestWaitForSameState:
    def test_waits_until_the_state_matches(
        self, swarm: SampleSwarm, state: ClusterState, fake_engine: FakeEngine
    ) -> None:
        # The first two answers show another cluster, and all later ones the original.
        answers = iter(['{"Cluster": {"ID": "c2"}}'] * 2)
        original_info = fake_engine.docker("info").stdout
        fake_engine.set_reply("info", lambda _: next(answers, original_info))
        assert wait_for_same_state(fake_engine, state) == state

    def test_returns_the_last_read_after_a_timeout(
        self, swarm: SampleSwarm, state: ClusterState, fake_engine: FakeEngine
    ) -> None:
        swarm.secrets.clear()
        last_read = wait_for_same_state(swarm.install_replies(fake_engine), state)
        assert describe_differences(state, last_read) == ("lost secret/pw (p1)",)

    def test_compares_only_the_selected_part(
        self, swarm: SampleSwarm, state: ClusterState, fake_engine: FakeEngine
    ) -> None:
        swarm.nodes[1]["Description"]["Engine"]["EngineVersion"] = "28.5.2"

        def without_versions(whole: ClusterState) -> ClusterState:
            return whole.without(VERSION_SPECIFIC_FIELDS)

        assert wait_for_same_state(swarm.install_replies(fake_engine), state) != state
        assert wait_for_same_state(fake_engine, without_versions(state), without_versions) == without_versions(state)


class TestWaitUntilDetected:
    def test_detected_loss_is_described(self, swarm: SampleSwarm, state: ClusterState, fake_engine: FakeEngine) -> None:
        swarm.networks[0]["Internal"] = False
        description = wait_until_detected(swarm.install_replies(fake_engine), state, ["network/mesh Internal"])
        assert description == "network/mesh Internal: was true, is false"

    def test_undetected_loss_times_out(self, state: ClusterState, fake_engine: FakeEngine) -> None:
        with pytest.raises(ConditionNotMet, match="not detected: network/mesh Internal"):
            wait_until_detected(fake_engine, state, ["network/mesh Internal"])


class TestObjectsWithTheSameName:
    """Objects with the same name do not hide each other's loss or change."""

    @pytest.fixture
    def state_with_duplicates(self, swarm: SampleSwarm, fake_engine: FakeEngine) -> ClusterState:
        """The state after adding a second network called mesh, and a second node called manager2."""
        swarm.networks.append({**network(), "Id": "k2"})
        swarm.nodes.append(node("n3", "manager2", "10.213.0.13"))
        return read_state(swarm, fake_engine)

    def test_both_are_read(self, state_with_duplicates: ClusterState) -> None:
        assert [each.id for each in state_with_duplicates.objects_with_prefix("network/mesh")] == ["k1", "k2"]
        assert [each.id for each in state_with_duplicates.objects_with_prefix("node/manager2")] == ["n2", "n3"]

    @pytest.mark.parametrize(("index", "lost_id"), [(0, "k1"), (1, "k2")], ids=["first", "second"])
    def test_loss_of_one_is_reported(
        self, swarm: SampleSwarm, state_with_duplicates: ClusterState, fake_engine: FakeEngine, index: int, lost_id: str
    ) -> None:
        del swarm.networks[index]
        after = read_state(swarm, fake_engine)
        assert describe_differences(state_with_duplicates, after) == (f"lost network/mesh ({lost_id})",)

    def test_change_of_one_is_reported(
        self, swarm: SampleSwarm, state_with_duplicates: ClusterState, fake_engine: FakeEngine
    ) -> None:
        swarm.nodes[2]["Spec"]["Availability"] = "pause"
        assert describe_differences(state_with_duplicates, read_state(swarm, fake_engine)) == (
            "node/manager2 Spec.Availability: was active, is pause",
        )

    def test_new_one_is_reported(
        self, swarm: SampleSwarm, state: ClusterState, state_with_duplicates: ClusterState
    ) -> None:
        assert describe_differences(state, state_with_duplicates) == ("new network/mesh (k2)", "new node/manager2 (n3)")


class TestChanges:
    def test_summary_is_short_and_the_trace_gets_every_change(
        self,
        swarm: SampleSwarm,
        state: ClusterState,
        fake_engine: FakeEngine,
        monkeypatch: pytest.MonkeyPatch,
    ) -> None:
        monkeypatch.setattr(trace, "TRACE", trace.Trace())
        events: list[Event] = []
        trace.TRACE.subscribe(events.append)
        long_label = "x" * 300
        swarm.networks[0] |= {"Attachable": False, "Internal": False, "Labels": {"layer": long_label}, "Scope": "local"}
        swarm.secrets.clear()
        after = read_state(swarm, fake_engine)
        line = summarize_changes(state, after)
        # Of the five changes below, the summary names the first three, and cuts the long value short.
        assert line.endswith(f"layer: was data, is {'x' * 48}…; and 2 more")
        assert len(line) < 300
        (observation,) = [event for event in events if isinstance(event, Observation)]
        assert observation.text.splitlines() == [
            "network/mesh Attachable: was true, is false",
            "network/mesh Internal: was true, is false",
            f"network/mesh Labels.layer: was data, is {long_label}",
            "network/mesh Scope: was swarm, is local",
            "lost secret/pw (p1)",
        ]

    def test_equal_states_are_described_as_identical(self, state: ClusterState) -> None:
        assert summarize_changes(state, state) == "7 objects, identical in every field"


class TestQueries:
    def test_objects_are_selected_by_name_prefix(self, state: ClusterState) -> None:
        assert [each.name for each in state.objects_with_prefix("node/man")] == ["manager1", "manager2"]

    @pytest.mark.parametrize(
        ("key", "value", "matches"),
        [("zone", "north", True), ("zone", "nor", False), ("one", "north", False), ("zone", "south", False)],
    )
    def test_label_must_match_exactly(self, state: ClusterState, key: str, value: str, matches: bool) -> None:
        assert state.has_label(key, value) == matches

    def test_duplicate_vxlan_id_is_listed_twice(self, swarm: SampleSwarm, fake_engine: FakeEngine) -> None:
        # k2 copies the VXLAN id of the sample network, 4097. k3 has no options, and so no id.
        swarm.networks += [{**network(), "Id": "k2"}, {**network(), "Id": "k3", "Options": None}]
        assert read_state(swarm, fake_engine).vxlan_ids() == ("4097", "4097", "none")
        assert VXLAN in network()["Options"]


class TestExcludedMembers:
    """`without_members` ignores the status and the tasks of the named nodes, and nothing else."""

    def test_status_of_an_excluded_node_is_ignored(
        self, swarm: SampleSwarm, state: ClusterState, fake_engine: FakeEngine
    ) -> None:
        _, manager2 = swarm.nodes
        manager2["Status"]["State"] = "unknown"
        del manager2["ManagerStatus"]
        after = read_state(swarm, fake_engine)
        assert after.without_members(["manager2"]) == state.without_members(["manager2"])

    def test_its_labels_and_the_status_of_other_nodes_are_compared(
        self, swarm: SampleSwarm, state: ClusterState, fake_engine: FakeEngine
    ) -> None:
        manager1, manager2 = swarm.nodes
        manager2["Status"]["State"] = "unknown"
        del manager2["ManagerStatus"]
        manager2["Spec"]["Labels"] = {}
        manager1["Status"]["State"] = "down"
        after = read_state(swarm, fake_engine)
        assert describe_differences(state.without_members(["manager2"]), after.without_members(["manager2"])) == (
            "node/manager1 Status.State: was ready, is down",
            'node/manager2 Spec.Labels: was {"zone": "north"}, is nothing',
        )

    def test_global_task_on_an_excluded_node_is_ignored(self, swarm: SampleSwarm, fake_engine: FakeEngine) -> None:
        swarm.tasks[1] |= {"Slot": "", "NodeID": "n2"}  # the second replica becomes a global task on manager2
        (service,) = read_state(swarm, fake_engine).without_members(["manager2"]).objects_with_prefix("service/")
        assert service.fields["Tasks"] == {"1": "running"}


def test_field_with_dots_in_its_name_can_be_ignored(state: ClusterState) -> None:
    (mesh,) = state.without([IgnoredField("network", f"Options.{VXLAN}", "is random")]).objects_with_prefix("network/")
    assert mesh.fields["Options"] == {"encrypted": ""}


def test_recreated_object_is_equal_if_its_id_is_ignored(
    swarm: SampleSwarm, state: ClusterState, fake_engine: FakeEngine
) -> None:
    swarm.secrets[0]["ID"] = "p2"
    recreated = read_state(swarm, fake_engine)
    id_fields = [IgnoredField("secret", "ID", "is another one")]
    assert recreated != state
    assert recreated.without(id_fields) == state.without(id_fields)
    assert describe_differences(state.without(id_fields), recreated.without(id_fields)) == ()
