"""Each preflight check of `upgrade` (made before any lab boots) detects its own problem.

The check with the id "known" tests that the target version supports every option that the swarm uses.
"""

import json
import re
from collections.abc import Mapping
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from fakes.drilled.upgrades import decide_outcome, successful_upgrade
from fakes.logs.backup_builder import BackupBuilder
from swarmdrill._internal.base.locations import STATE_VARIABLE
from swarmdrill._internal.cli import main
from swarmdrill._internal.commands.upgrade.preflight import engine
from swarmdrill._internal.commands.upgrade.preflight.checks import (
    CheckResult,
    check_start_version,
    run_preflight_checks,
)
from swarmdrill._internal.commands.upgrade.preflight.facts import SwarmFacts
from swarmdrill._internal.lab.machines.build import releases
from swarmdrill._internal.lab.machines.containers import engine_probe

MANAGERS = ["manager1", "manager2", "manager3"]


def node(name: str, *, version: str = "26.1.5", reachable: bool = True, availability: str = "active") -> dict[str, Any]:
    """Return a manager in Engine API format."""
    return {
        "Spec": {"Role": "manager", "Availability": availability},
        "Description": {"Hostname": name, "Engine": {"EngineVersion": version}},
        "ManagerStatus": {"Reachability": "reachable" if reachable else "unreachable"},
    }


def service(mode: Mapping[str, Any], *constraints: str, update_state: str = "") -> dict[str, Any]:
    """Return the service "web" in Engine API format."""
    spec = {"Name": "web", "Mode": mode, "TaskTemplate": {"Placement": {"Constraints": list(constraints)}}}
    if update_state:
        return {"Spec": spec, "UpdateStatus": {"State": update_state}}
    return {"Spec": spec}


def network(subnet: str) -> dict[str, Any]:
    return {"Name": "front", "IPAM": {"Config": [{"Subnet": subnet}]}}


HEALTHY_FIELDS: dict[str, Any] = {
    "nodes": [node(name) for name in MANAGERS],
    "services": [service({"Global": {}}), service({"Replicated": {"Replicas": 2}}, "node.role == manager")],
    "networks": [network("10.0.1.0/24"), network("fd00::/64"), {"Name": "host", "IPAM": {"Config": None}}],
}


def swarm_with_task_template(task_template: Mapping[str, object]) -> SwarmFacts:
    """Return an otherwise healthy swarm whose only service has this task template."""
    spec = {"Name": "web", "Mode": {"Global": {}}, "TaskTemplate": task_template}
    return SwarmFacts(**HEALTHY_FIELDS | {"services": [{"Spec": spec}]})


def results_by_id(facts: SwarmFacts, *targets: str) -> dict[str, str]:
    """Run the preflight checks for the target versions, and return the result of each by check id."""
    return {each.id: each.result.value for each in run_preflight_checks(facts, *targets)}


class TestChecks:
    def test_a_good_swarm_passes_all(self) -> None:
        assert {each.result for each in run_preflight_checks(SwarmFacts(**HEALTHY_FIELDS))} == {CheckResult.PASSING}

    def test_running_swarm_also_gets_the_engine_checks(self) -> None:
        """Only a running swarm has the output of `docker info`. Without a backup, no certificate can be checked."""
        results = results_by_id(SwarmFacts(**HEALTHY_FIELDS, docker_info={"LiveRestoreEnabled": True}))
        assert results["live-restore"] == "error"
        assert results["certificates"] == "unknown"

    def test_healthy_running_swarm_has_only_passing_and_unknown_checks(self) -> None:
        checks = run_preflight_checks(SwarmFacts(**HEALTHY_FIELDS, docker_info={"Name": "a"}))
        assert {each.result for each in checks} == {CheckResult.PASSING, CheckResult.UNKNOWN}

    @pytest.mark.parametrize(
        ("overrides", "check", "result", "text"),
        [
            pytest.param(
                {"nodes": [node("a"), node("b"), node("c", reachable=False)]},
                "quorum",
                "error",
                "c",
                id="unreachable-manager",
            ),
            pytest.param(
                {"nodes": [node("a")], "services": []}, "quorum", "warning", "managers: 1", id="single-manager"
            ),
            pytest.param(
                {"nodes": [*HEALTHY_FIELDS["nodes"], node("d", version="20.10.24")]},
                "engines-alike",
                "warning",
                "20.10.24, 26.1.5",
                id="mixed-versions",
            ),
            pytest.param(
                {"nodes": [*HEALTHY_FIELDS["nodes"], node("d", availability="drain")]},
                "availability",
                "warning",
                "d",
                id="drained-node",
            ),
            pytest.param(
                {"nodes": [*HEALTHY_FIELDS["nodes"], {**node("d"), "Description": {}}]},
                "engines-alike",
                "warning",
                "Docker , 26.1.5",
                id="node-without-a-version",
            ),
            pytest.param(
                {"nodes": [*HEALTHY_FIELDS["nodes"], {**node("d"), "Status": {"State": "down"}}]},
                "availability",
                "warning",
                "d",
                id="down-node",
            ),
            pytest.param(
                {"networks": [network("10.11.0.1/16")]},
                "subnets",
                "warning",
                "front (10.11.0.1/16)",
                id="subnet-with-host-bits",
            ),
            pytest.param(
                {"services": [service({"Replicated": {"Replicas": 1}})]},
                "replicas",
                "warning",
                "web",
                id="single-replica",
            ),
            pytest.param(
                {"services": [service({"Global": {}}, "node.hostname==a")]},
                "constraints",
                "warning",
                "web",
                id="pinned-service",
            ),
            pytest.param(
                {"services": [service({"Global": {}}, update_state="updating")]},
                "updates",
                "warning",
                "web",
                id="update-in-progress",
            ),
        ],
    )
    def test_each_check_detects_its_problem(
        self, overrides: dict[str, Any], check: str, result: str, text: str
    ) -> None:
        checks = run_preflight_checks(SwarmFacts(**HEALTHY_FIELDS | overrides))
        (failing,) = [each for each in checks if each.result is not CheckResult.PASSING]
        assert failing.id == check
        assert failing.result.value == result
        assert text in str(failing.finding)


@pytest.mark.parametrize(
    # A container option, the last Docker version without it, and the first with it.
    ("container", "last_without", "first_with"),
    [
        ({"OomScoreAdj": -100}, "26.1.5", "27.0.1"),
        ({"Mounts": [{"VolumeOptions": {"Subpath": "a"}}]}, "26.0.2", "26.1.5+3fa9c1d2e4b7"),
        ({"Mounts": [{"TmpfsOptions": {"Options": [["exec"]]}}]}, "26.1.5", "27.0.1"),
        ({"Healthcheck": {"StartInterval": 5}}, "24.0.7", "25.0.0"),
    ],
    ids=["oom-score-adj", "volume-subpath", "tmpfs-options", "start-interval"],
)
def test_options_that_the_target_lacks_are_reported(container: object, last_without: str, first_with: str) -> None:
    facts = swarm_with_task_template({"ContainerSpec": container})
    # The check "known" tests that the target version supports every option that the swarm uses.
    assert results_by_id(facts, last_without)["known"] == "error"
    assert results_by_id(facts, first_with)["known"] == "passing"


def test_every_intermediate_version_must_support_the_options() -> None:
    facts = SwarmFacts(**HEALTHY_FIELDS, cluster_volume_names=["data"])  # Docker 20.10 has no cluster volumes
    assert results_by_id(facts, "26.1.5")["known"] == "passing"
    assert results_by_id(facts, "20.10.24", "26.1.5")["known"] == "error"


def test_host_bits_in_a_swarm_subnet_are_an_error_only_for_a_strict_engine() -> None:
    """10.11.0.1/16 has a host bit set: the proper form of this subnet is 10.11.0.0/16."""
    with_host_bits = SwarmFacts(**{**HEALTHY_FIELDS, "networks": [network("10.11.0.1/16")]})
    assert results_by_id(with_host_bits, "20.10.24")["subnets"] == "warning"
    assert results_by_id(with_host_bits, "25.0.3+a1")["subnets"] == "error"  # this version rejects such a subnet
    assert results_by_id(with_host_bits, "25.0.4")["subnets"] == "warning"
    local_network = {**with_host_bits.networks[0], **json.loads('{"Scope": "local"}')}  # as Docker sends it
    assert results_by_id(replace(with_host_bits, networks=[local_network]), "25.0.0")["subnets"] == "passing"


@pytest.mark.parametrize(("labelled_node_count", "result"), [(1, "warning"), (2, "passing")])
def test_label_of_a_single_node_pins_a_service(labelled_node_count: int, result: str) -> None:
    nodes = [node(name) for name in MANAGERS]
    for each in nodes[:labelled_node_count]:
        each["Spec"]["Labels"] = {"db": "true"}
    facts = SwarmFacts(nodes, services=[service({"Global": {}}, "node.labels.db == true")], networks=[])
    assert results_by_id(facts)["constraints"] == result


def test_unset_options_are_supported_by_every_version() -> None:
    container = {"OomScoreAdj": 0, "Privileges": {"NoNewPrivileges": False, "Seccomp": None}}
    facts = swarm_with_task_template({"ContainerSpec": container})
    assert results_by_id(facts, "20.10.5")["known"] == "passing"


def test_cluster_volumes_are_not_supported_by_docker_20_10() -> None:
    assert results_by_id(SwarmFacts(**HEALTHY_FIELDS, cluster_volume_names=["data"]), "20.10.24")["known"] == "error"


def swarm_with_backup(*, hours: float = 1, days_left: float = 80, fatal: tuple[str, ...] = ()) -> SwarmFacts:
    """Return a healthy swarm with a backup that is `hours` old and whose certificate expires in `days_left` days.

    `fatal` lists the problems that make the backup unusable.
    """
    now = datetime.now(UTC)
    identity = SimpleNamespace(valid_until=now + timedelta(days=days_left))
    backup: Any = SimpleNamespace(
        name="m1.tar", node="m1", fatal=fatal, locked=False, state="read", state_time=now - timedelta(hours=hours)
    )
    backup.identity = identity
    return replace(SwarmFacts(**HEALTHY_FIELDS), backups=[backup])


@pytest.mark.parametrize(
    ("overrides", "check", "result"),
    [
        ({}, "backup", "passing"),
        ({}, "certificates", "passing"),
        ({}, "constraints", "passing"),
        ({"hours": 30}, "backup", "warning"),  # older than a day
        ({"fatal": ("it has no log",)}, "backup", "error"),
        ({"days_left": 3}, "certificates", "warning"),  # less than 14 days
        ({"days_left": -1}, "certificates", "error"),
    ],
    ids=[
        "recent-backup",
        "valid-certificate",
        "no-pinned-service",
        "old-backup",
        "damaged-backup",
        "certificate-expires-soon",
        "certificate-expired",
    ],
)
def test_backups_age_damage_and_certificate_expiry_are_checked(
    overrides: dict[str, Any], check: str, result: str
) -> None:
    assert results_by_id(swarm_with_backup(**overrides))[check] == result


def test_a_downgrade_from_an_engine_newer_than_the_option_table_is_not_checked() -> None:
    """The table of options by version ends before Docker 30, so a downgrade from 30 might lose an unlisted option."""

    def result(current: str, target: str) -> str:
        return results_by_id(SwarmFacts(**HEALTHY_FIELDS | {"nodes": [node("a", version=current)]}), target)["known"]

    assert result(current="30.1.0", target="29.1.3") == "unknown"
    assert result(current="30.1.0", target="30.2.0") == "passing"  # not a downgrade
    assert result(current="29.7.2", target="29.1.3") == "passing"  # both versions are in the table


def test_zero_swap_is_an_option_that_needs_docker_29() -> None:
    facts = swarm_with_task_template({"Resources": {"SwapBytes": 0}})  # here 0 means no swap, not unset
    assert results_by_id(facts, "28.5.2")["known"] == "error"
    assert results_by_id(facts, "29.0.0")["known"] == "passing"


@pytest.mark.parametrize(
    # The fake target engine supports API 1.24 to 1.51, and rejects the daemon.json key "gone".
    # A client is `[NAME=]API_VERSION`, and `expected` has each reported check's result by its id.
    ("has_local_docker", "daemon_json", "clients", "expected"),
    [
        pytest.param(True, "", [], {}, id="nothing-to-check"),
        pytest.param(
            True, '{"hosts": []}', [], {"daemon-json": "passing", "host-settings": "unknown"}, id="host-specific-key"
        ),
        pytest.param(
            True, '{"mtu": 1400}', ["cli=1.44"], {"daemon-json": "passing", "clients": "passing"}, id="all-accepted"
        ),
        pytest.param(
            True,
            '{"gone": 1}',
            ["traefik=1.9", "cli=1.44"],
            {"daemon-json": "error", "clients": "error"},
            id="key-and-client-rejected",
        ),
        # A client that is too new gets only a warning, whereas one that is too old (1.9 above) is an error.
        pytest.param(True, "", ["1.60"], {"clients": "warning"}, id="client-too-new"),
        pytest.param(
            False,
            '{"live-restore": true}',
            [],
            {"live-restore": "error", "daemon-json": "unknown"},
            id="no-local-docker",
        ),
    ],
)
def test_target_engine_checks_daemon_json_and_clients(
    has_local_docker: bool, daemon_json: str, clients: list[str], expected: object, monkeypatch: pytest.MonkeyPatch
) -> None:
    components = engine_probe.EngineComponents(containerd="1", runc="1", oldest_api="1.24", newest_api="1.51")
    monkeypatch.setattr(engine_probe, "probe_components", lambda *_: components)
    monkeypatch.setattr(
        engine_probe, "try_daemon_json", lambda _image, _host, text, _version: "no such key" if "gone" in text else ""
    )
    containers: Any = SimpleNamespace(answers=lambda: has_local_docker, prepare=lambda _: "image", host=None)
    findings = engine.check_with_engine(releases.find_release("28.5.2"), containers, daemon_json, clients)
    assert {each.id: each.result.value for each in findings} == expected


def test_start_version_that_the_nodes_do_not_run_is_listed_as_not_covered() -> None:
    facts = SwarmFacts([node("a", version="26.1.5+dfsg1")], services=(), networks=())
    assert not [*check_start_version(facts, "26.1.5+mine")]  # suffixes after + are ignored
    outcome = decide_outcome(successful_upgrade(checks=[*check_start_version(facts, "20.10.5")]))
    assert "your nodes run Docker 26.1.5, but the rehearsal starts from 20.10.5" in outcome.not_covered


@pytest.mark.parametrize(
    ("backup_names", "omitted_suffix", "mark"),
    [
        pytest.param(["a"], None, "✓", id="complete-backup-passes"),
        pytest.param(["a"], ".wal", "✗", id="backup-without-a-log-is-an-error"),
        pytest.param(["a", "b"], None, "!", id="two-backups-of-one-node-are-a-warning"),
    ],
)
def test_backups_are_judged_alone_and_together(
    backup_names: list[str],
    omitted_suffix: str | None,
    mark: str,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
) -> None:
    """Each name gets a copy of the same manager's backup, without the files that end in `omitted_suffix`."""
    monkeypatch.setenv(STATE_VARIABLE, str(tmp_path / "state"))
    # The builder's log has a fixed date, and a backup's age is tested above.
    monkeypatch.setattr("swarmdrill._internal.commands.upgrade.preflight.checks.MAX_BACKUP_AGE", timedelta.max)
    for name in backup_names:
        for path, content in BackupBuilder(days=36500).build_files().items():  # judged by the real clock
            file = tmp_path / name / "swarm" / path
            file.parent.mkdir(parents=True, exist_ok=True)
            if file.suffix != omitted_suffix:
                file.write_bytes(content)
    main.main(["upgrade", "-v", *(f"--backup={tmp_path / each}" for each in backup_names)])
    # A check's line starts with its mark, and its title is followed by "(check id, source)".
    assert re.findall(r"([✓✗!])[^✓✗!]*\(backup,\s+backup\)", capsys.readouterr().out) == [mark]


@pytest.mark.parametrize(
    ("constraints", "needs_pin"), [((), True), (("node.role==manager",), True), (("node.hostname==a",), False)]
)
def test_the_advice_for_a_single_replica_protects_local_data(constraints, needs_pin):
    facts = SwarmFacts(**HEALTHY_FIELDS | {"services": [service({"Replicated": {"Replicas": 1}}, *constraints)]})
    (advice,) = (each.advice for each in run_preflight_checks(facts) if each.id == "replicas")
    assert "drain" not in advice
    assert ("pin the service to its current node" in advice) is needs_pin
    assert "Add replicas only to stateless services" in advice


@pytest.mark.parametrize(("target", "result"), [("26.1.4", "warning"), ("26", None), ("26.1.5", None), ("28", None)])
def test_a_downgrade_is_pointed_out(target, result):
    """The nodes run 26.1.5. A `result` of None means that the check is not reported, as it is no downgrade."""
    assert results_by_id(SwarmFacts(**HEALTHY_FIELDS), target).get("downgrade") == result
