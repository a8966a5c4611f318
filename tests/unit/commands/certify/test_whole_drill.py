"""Complete `certify` drills, from backup to verdict, with the real code running against a simulated swarm."""

import json
from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial
from itertools import count
from pathlib import Path
from typing import Any

import pytest
import yaml

from fakes.clock import FakeClock
from fakes.simulator.commands.volumes import VolumeFiles
from fakes.simulator.drill_lab import drill_lab
from fakes.simulator.files import File
from fakes.simulator.handlers import Command
from fakes.simulator.machine_failures import MachineFailure
from fakes.simulator.simulation import Simulation
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.events import Event, StepStarted
from swarmdrill._internal.commands.certify.run import run_drill
from swarmdrill._internal.data.tracker import DataTracker
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload.objects import create_secret, list_object_names
from swarmdrill._internal.lab.workload.services import list_task_containers
from swarmdrill._internal.pipeline.context import DrillRequest
from swarmdrill._internal.pipeline.outcome import DrillOutcome
from swarmdrill._internal.request.compose_file import read_compose
from swarmdrill._internal.request.drill_file import read_drill

STATE_DIR, VOLUME_DIR = "/var/lib/docker/swarm", "/var/lib/docker/volumes/app_data/_data"
STOP, START = {"run": "systemctl stop docker.socket docker"}, {"run": "systemctl start docker"}
COPY_STATE = {"run": f"rm -rf /root/state && cp -a {STATE_DIR} /root/state"}
COLD_BACKUP = [STOP, COPY_STATE, START]
RESTORE = [STOP, {"run": f"rm -rf {STATE_DIR} && cp -a /root/state {STATE_DIR}"}, START]
DO_NOTHING = [{"run": "true"}]
LABEL_SERVICE = {"run": "docker service update --label-add backed-up=yes app_web", "on": "leader"}

# A finding's id and machine (none). Stopping all managers at once is reported, but does not change the verdict.
QUORUM_WARNING = ("quorum-lost-in-backup", "")

WEB = {"image": "nginx:latest", "deploy": {"replicas": 2}}
DATABASE = {
    "image": "nginx:latest",
    "volumes": [{"type": "volume", "source": "data", "target": "/data"}],
    "deploy": {"replicas": 1, "placement": {"constraints": ["node.hostname==manager1"]}},
}
# Settings for a drill that loses DATABASE's volume, and copies only that. No engine is stopped: no QUORUM_WARNING.
VOLUME_DRILL = {
    "disasters": ["volumes-lost"],
    "backup": [{"run": f"rm -rf /root/data && cp -a {VOLUME_DIR} /root/data", "on": "manager1"}],
    "restore": [{"run": f"rm -rf {VOLUME_DIR} && cp -a /root/data {VOLUME_DIR}", "on": "manager1"}],
}
# `seed` writes the data before the backup. Each query must print the same after the restore as before.
SEEDED_DATA = {
    "seed": [{"run": f"echo alice > {VOLUME_DIR}/users", "on": "manager1"}],
    "queries": [{"service": "db", "exec": "cat /data/users"}],
}
# This query prints the same with and without the volume's files, which are not compared.
UNPROVABLE_DATA = {"queries": [{"service": "db", "exec": "echo ok", "volume": "data"}], "exclude": ["data"]}


@dataclass(frozen=True)
class SimulatedLab:
    world: Simulation
    cluster: Cluster
    directory: Path

    def drill(self, **settings: object) -> DrillOutcome:
        """Run a drill of a cold backup and a removed stack. `settings` replace keys of its drill.yaml."""
        services = {"web": WEB, "db": DATABASE} if "data" in settings else {"web": WEB}
        if "data" in settings:
            VolumeFiles(self.world)
        compose = self.directory / "compose.yaml"
        drill_file = self.directory / "drill.yaml"
        compose.write_text(yaml.safe_dump({"services": services, "volumes": {"data": {}}}), encoding="utf-8")
        defaults = {
            "version": 1,
            "stacks": [{"name": "app", "file": compose.name}],
            "lab": {"network": "open"},
            "backup": COLD_BACKUP,
            "restore": RESTORE,
        }
        drill_file.write_text(yaml.safe_dump(defaults | settings), encoding="utf-8")
        parsed = read_drill(drill_file)
        (disaster,) = parsed.spec.disaster_names
        client = self.cluster.client_machine  # the machine outside the swarm
        assert client
        request = DrillRequest(parsed, {"app": read_compose(compose, {})})
        outcome = run_drill(request, disaster, self.cluster, client)
        assert self.world.unknown_commands == [], "the simulation does not know these commands"
        return outcome


@pytest.fixture
def lab(fake_time: FakeClock, tmp_path: Path) -> Iterator[SimulatedLab]:
    with drill_lab(fake_time, tmp_path) as (world, cluster):
        yield SimulatedLab(world, cluster, tmp_path)


def findings(outcome: DrillOutcome) -> list[tuple[str, str]]:
    """Return each finding's id and machine."""
    return sorted((each.id, each.machine) for each in outcome.reasons)


def finding_texts(outcome: DrillOutcome, id_: str) -> list[str]:
    """Return the sorted texts of the findings with the given id."""
    return sorted(each.text for each in outcome.reasons if each.id == id_)


def volume_coverage(outcome: DrillOutcome) -> list[tuple[str, str]]:
    return [(row.name, row.status) for row in outcome.coverage if row.kind == "volume"]


def test_cold_backup_restores(lab: SimulatedLab) -> None:
    outcome = lab.drill()

    assert outcome.verdict == "restores"
    assert findings(outcome) == [QUORUM_WARNING]
    # Three steps on three managers, for each of two backups and one restore.
    assert [each.phase for each in outcome.steps] == ["backup"] * 18 + ["restore"] * 9
    assert outcome.measured.rto is not None
    # The writes that were made after the backup are all gone, as a restore requires.
    assert outcome.measured.changes_lost == outcome.measured.changes > 0


def list_own_objects(lab: SimulatedLab) -> list[str]:
    """Return the names of the lab's services and of its containers' services."""
    names = [*list_object_names(lab.cluster.managers[0].engine, "service")]
    for machine in lab.cluster.machines:
        names += [container.service for container in list_task_containers(machine)]
    return [name for name in names if name.startswith("swarmdrill-")]


@pytest.mark.parametrize(
    "settings", [{"backup": COLD_BACKUP, "restore": RESTORE}, VOLUME_DRILL | {"data": SEEDED_DATA}]
)
def test_steps_see_no_service_of_the_lab_which_returns_for_the_checks(lab: SimulatedLab, settings: Any) -> None:
    seen: list[list[str]] = []
    lab.world.handlers.perform("look", lambda _: seen.append(list_own_objects(lab)))
    look, wait = {"run": "look", "on": "manager1"}, {"run": "true", "order": "rolling"}
    steps = {phase: [look, *settings[phase], wait, look] for phase in ("backup", "restore")}
    outcome = lab.drill(**settings | steps)

    assert outcome.verdict == "restores"
    assert seen == [[]] * 6
    assert "swarmdrill-probe" in list_own_objects(lab)
    assert [item.what for item in outcome.not_checked] == ["Service VIPs and ingress"]


@pytest.mark.parametrize(("replaces", "verdict"), [(True, "restores-with-losses"), (False, "restores")])
def test_canary_with_other_content_fails_but_a_pruned_one_is_not_checked(
    lab: SimulatedLab, replaces: bool, verdict: str
) -> None:
    def change_canary(_: Command) -> None:
        engine = lab.cluster.managers[0].engine
        engine.docker("secret", "rm", "swarmdrill-canary").or_raise()
        if replaces:
            create_secret(engine, "swarmdrill-canary", "other")

    lab.world.handlers.perform("change-canary", change_canary)
    wait = {"run": "true", "order": "rolling"}
    outcome = lab.drill(restore=[*RESTORE, wait, {"run": "change-canary", "on": "manager1"}])

    assert outcome.verdict == verdict
    assert ("secret/swarmdrill-canary" in [item.what for item in outcome.not_checked]) != replaces


def test_failed_first_backup_ends_the_drill_after_a_look_at_the_swarm(lab: SimulatedLab) -> None:
    outcome = lab.drill(backup=[STOP | {"on": "manager3"}, {"run": "cat /missing", "on": "manager3"}, START])

    assert outcome.verdict == "does-not-restore"
    assert findings(outcome) == [("engine-left-stopped", "manager3"), ("step-failed", "manager3")]
    assert [step.phase for step in outcome.steps] == ["backup"] * 4  # one run, in which manager3 is never started
    assert not outcome.unknown_causes
    assert outcome.ended_at_backup


def test_failed_second_backup_is_followed_by_the_restore(lab: SimulatedLab) -> None:
    lab.world.daemons["manager1"].files.write("/root/once", File.of(""))
    outcome = lab.drill(backup=[*COLD_BACKUP, {"run": "cat /root/once\nrm /root/once", "on": "manager1"}])

    assert findings(outcome) == [QUORUM_WARNING, ("step-failed", "manager1")]
    assert outcome.steps[-1].phase == "restore"
    assert not outcome.ended_at_backup


def test_restore_that_does_nothing_fails(lab: SimulatedLab) -> None:
    """No manager gets its state back, so the removed stack's network and service stay lost."""
    outcome = lab.drill(restore=DO_NOTHING)

    assert outcome.verdict == "does-not-restore"
    not_restored = [("not-restored", f"manager{number}") for number in (1, 2, 3)]
    assert findings(outcome) == [*not_restored, ("objects-lost", ""), ("objects-lost", ""), QUORUM_WARNING]
    assert finding_texts(outcome, "objects-lost") == ["network/app_default is lost", "service/app_web is lost"]


def test_restore_that_demotes_a_manager_fails_only_for_that(lab: SimulatedLab, monkeypatch: pytest.MonkeyPatch) -> None:
    """manager1 lists no nodes any more, but still runs its task."""
    monkeypatch.setitem(WEB, "deploy", {"replicas": 3})  # one on each manager
    demote = {"run": "docker node demote manager1", "on": "manager2"}
    wait_until_ready = {"run": "true", "order": "rolling"}
    outcome = lab.drill(restore=[*RESTORE, wait_until_ready, demote])

    assert outcome.verdict != "restores"
    assert [each.id for each in outcome.reasons] == ["quorum-lost-in-backup", "objects-changed"]
    assert "service-degraded" not in [each.what for each in outcome.not_checked]


def test_backup_that_leaves_docker_stopped_fails(lab: SimulatedLab) -> None:
    """The backup never restarts manager3. A drill takes two backups, so that is found twice."""
    outcome = lab.drill(backup=[STOP, COPY_STATE, START | {"on": "manager1"}, START | {"on": "manager2"}])

    assert outcome.verdict == "restores-with-losses"
    assert findings(outcome) == [*[("engine-left-stopped", "manager3")] * 2, QUORUM_WARNING]
    assert finding_texts(outcome, "engine-left-stopped") == [
        f"Docker is not running after backup {each}" for each in (1, 2)
    ]


def test_lab_failure_is_unknown_and_keeps_earlier_findings(lab: SimulatedLab) -> None:
    """The backup changes a service, which is a finding. Then the lab loses a machine as the disaster starts."""

    def lose_a_machine(event: Event) -> None:
        if isinstance(event, StepStarted) and event.title.startswith("disaster:"):
            lab.world.inject_failure("manager3", MachineFailure.UNREACHABLE)

    unsubscribe = trace.TRACE.subscribe(lose_a_machine)
    try:
        outcome = lab.drill(backup=[LABEL_SERVICE, *COLD_BACKUP])
    finally:
        unsubscribe()

    assert outcome.verdict == "unknown"
    assert "manager3 cannot be reached" in "\n".join(outcome.unknown_causes)
    assert findings(outcome) == [("procedure-changed-the-swarm", ""), QUORUM_WARNING]


def test_backup_that_changes_a_service_fails(lab: SimulatedLab) -> None:
    """The restore works, but a backup must leave the swarm unchanged. Such a finding gives "restores-with-losses"."""
    outcome = lab.drill(backup=[LABEL_SERVICE, *COLD_BACKUP])

    assert outcome.verdict == "restores-with-losses"
    assert findings(outcome) == [("procedure-changed-the-swarm", ""), QUORUM_WARNING]
    assert "service/app_web Spec.Labels.backed-up" in finding_texts(outcome, "procedure-changed-the-swarm")[0]


def test_accepted_change_to_a_service_restores(lab: SimulatedLab) -> None:
    outcome = lab.drill(backup=[LABEL_SERVICE, *COLD_BACKUP], judge={"accept": ["service/web labels"]})

    assert outcome.verdict == "restores"
    assert findings(outcome) == [QUORUM_WARNING]
    assert "service/web labels" in [each.what for each in outcome.not_checked]


def test_custom_disaster_without_effect_is_unknown(lab: SimulatedLab) -> None:
    outcome = lab.drill(disasters=[{"name": "harmless", "run": "true"}])

    assert outcome.verdict == "unknown"
    (cause,) = outcome.unknown_causes
    assert "The disaster harmless changed nothing" in cause
    assert findings(outcome) == [QUORUM_WARNING]


def test_restored_volume_is_confirmed_by_its_query(lab: SimulatedLab) -> None:
    outcome = lab.drill(**VOLUME_DRILL, data=SEEDED_DATA, strict=True)

    assert outcome.verdict == "restores"
    assert findings(outcome) == []
    assert volume_coverage(outcome) == [("app_data", "restored")]


def test_seed_step_is_titled_by_its_yaml_key_so_that_its_data_is_never_shown(lab: SimulatedLab) -> None:
    events: list[Event] = []
    unsubscribe = trace.TRACE.subscribe(events.append)
    try:
        lab.drill(**VOLUME_DRILL, data=SEEDED_DATA)
    finally:
        unsubscribe()

    assert "manager1: data.seed.0" in [each.title for each in events if isinstance(each, StepStarted)]
    assert "alice" not in str(events)


def test_error_output_of_an_allowed_failure_is_kept_to_explain_the_loss(lab: SimulatedLab) -> None:
    # The volume's name lacks the stack's prefix "app_", so `cp` fails and nothing is backed up.
    misspelled = [
        {"run": f"cp -a {VOLUME_DIR.replace('app_', '')} /root/data", "on": "manager1", "allow_failure": True}
    ]
    outcome = lab.drill(**VOLUME_DRILL | {"backup": misspelled, "restore": DO_NOTHING}, data=SEEDED_DATA)

    assert outcome.verdict == "restores-with-losses"
    (errors,) = outcome.step_errors
    assert (errors.phase, [*errors.machines]) == ("backup", ["manager1"])
    assert "No such file" in errors.lines[0]


def test_volume_that_is_not_restored_is_a_loss(lab: SimulatedLab) -> None:
    outcome = lab.drill(**VOLUME_DRILL | {"restore": DO_NOTHING}, data=SEEDED_DATA)

    assert outcome.verdict == "restores-with-losses"
    assert findings(outcome) == [("data-empty", "manager1"), ("query-mismatch", "manager1")]
    assert volume_coverage(outcome) == [("app_data", "lost")]


def test_query_that_prints_the_same_but_fails_is_a_loss(lab: SimulatedLab) -> None:
    """The file `orders` is empty, so only the query's exit status shows that it is gone."""
    lab.world.daemons["manager1"].files.write(f"{VOLUME_DIR}/orders", File.of(""))
    data = SEEDED_DATA | {"queries": [{"service": "db", "exec": "cat /data/users /data/orders"}]}
    restore = [*VOLUME_DRILL["restore"], {"run": f"rm {VOLUME_DIR}/orders", "on": "manager1"}]
    outcome = lab.drill(**VOLUME_DRILL | {"restore": restore}, data=data)

    assert outcome.verdict == "restores-with-losses"
    assert "fails with exit code 1" in finding_texts(outcome, "query-mismatch")[0]


@pytest.mark.parametrize(("users", "verdict"), [("alice", "restores"), ("nobody", "restores-with-losses")])
def test_data_is_read_again_at_the_end_of_a_slow_recovery(lab: SimulatedLab, users: str, verdict: str) -> None:
    """The data is intact while the overlay network is down. The same task has rewritten it when the network heals."""
    attempts = count()

    def heal_late(command: Command) -> str | None:
        if next(attempts) < 30:
            return json.dumps([False] * len(json.loads(command.stdin)))
        lab.world.daemons["manager1"].files.write(f"{VOLUME_DIR}/users", File.of(f"{users}\n"))
        return None

    handlers = lab.world.handlers
    handlers.perform("break-network", lambda _: handlers.add(r"send-traffic [\d.]+", heal_late))
    restore = [*VOLUME_DRILL["restore"], {"run": "break-network", "on": "manager1"}]

    assert lab.drill(**VOLUME_DRILL | {"restore": restore}, data=SEEDED_DATA).verdict == verdict


def test_accepted_unproven_data_is_a_warning(lab: SimulatedLab) -> None:
    outcome = lab.drill(**VOLUME_DRILL, data={**UNPROVABLE_DATA, "accept_unproven": ["data"]})

    assert outcome.verdict == "restores"
    assert findings(outcome) == [("data-not-proven", "")]
    assert volume_coverage(outcome) == [("app_data", "not-checked")]


def test_unproven_data_is_unknown(lab: SimulatedLab) -> None:
    outcome = lab.drill(**VOLUME_DRILL, data=UNPROVABLE_DATA)

    assert outcome.verdict == "unknown"
    (cause,) = outcome.unknown_causes
    assert cause.startswith("volume app_data is not proven: ")
    assert findings(outcome) == [("data-not-proven", "")]


def test_lost_file_is_named_only_in_the_private_list(lab: SimulatedLab, monkeypatch: pytest.MonkeyPatch) -> None:
    names: list[str] = []
    monkeypatch.setitem(globals(), "DrillRequest", partial(DrillRequest, private_names=names))
    monkeypatch.setattr(DataTracker, "name_differences", lambda *_: ["salaries"])
    outcome = lab.drill(**VOLUME_DRILL | {"restore": DO_NOTHING}, data=SEEDED_DATA)
    assert names == ["salaries"]
    assert "salaries" not in repr(outcome)


def test_allowed_failure_of_a_provision_step_is_a_remark_on_a_pass(lab: SimulatedLab) -> None:
    step = {"name": "optional setup", "on": "manager1", "allow_failure": True, "run": "cat /missing"}
    outcome = lab.drill(provision=[step])
    assert findings(outcome) == [QUORUM_WARNING]
    assert len([remark for remark in outcome.remarks if "optional setup" in remark]) == 1
