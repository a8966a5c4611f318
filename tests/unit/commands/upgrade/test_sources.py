"""The preflight checks of `upgrade` give the same results from a swarm's backup, API responses and Compose file.

All three were recorded from one swarm, in which the Compose file was deployed as the stack "shop".
A risk rule describes a known upgrade problem. It matches "subjects", such as services and networks, by their derived
attributes (such as `pinned`) or by the fields of their specs.
"""

import json
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

import pytest

from swarmdrill._internal.cli.verify.reading import read_all
from swarmdrill._internal.commands.upgrade.preflight.api_fields import visible_fields
from swarmdrill._internal.commands.upgrade.preflight.checks import run_preflight_checks
from swarmdrill._internal.commands.upgrade.preflight.facts import SwarmFacts
from swarmdrill._internal.commands.upgrade.preflight.sources.backup import read_backups
from swarmdrill._internal.commands.upgrade.preflight.sources.stack import read_stack
from swarmdrill._internal.commands.upgrade.risks.matching import check_risks
from swarmdrill._internal.commands.upgrade.risks.rules import load_rules
from swarmdrill._internal.commands.upgrade.risks.subjects import ATTRIBUTES, swarm_subjects

RECORDED = Path(__file__).with_name("recorded")
API = json.loads((RECORDED / "api.json").read_bytes())
# The swarm's facts, as read from its API.
LIVE = SwarmFacts(
    nodes=API["/nodes"],
    services=sorted(API["/services"], key=lambda each: each["Spec"]["Name"]),
    networks=API["/networks"],
    docker_info=API["/info"],
)


@pytest.fixture(scope="module")
def backup():
    """The swarm's facts, as read from its backup."""
    state_directories, _errors = read_all([RECORDED / "backup.tar.gz"])
    return read_backups(state_directories)


def attributes(facts):
    """Return, by object name, the attributes that risk rules match against."""
    return {
        each.name: each.attributes
        for each in swarm_subjects(facts, min_api="1.44")
        if each.kind in ("service", "network")
    }


def test_a_backup_has_the_same_attributes_as_the_api(backup):
    from_backup = attributes(backup)
    assert from_backup == attributes(LIVE)
    # The network "lan" and the service "shop_db" show that the comparison covers every attribute.
    assert from_backup["lan"]["config_from"]
    assert set(from_backup["shop_db"]) == set(ATTRIBUTES["service"])
    assert set(from_backup["lan"]) == set(ATTRIBUTES["network"])


def walk_set_fields(value, object_type, path=""):
    """Yield the path and value of every field that a rule can test and that is set.

    `visible_fields` gives the type of each such field of an API type, by name. It is empty for a plain value.
    """
    if isinstance(value, list) and visible_fields(object_type):
        for index, each in enumerate(value):
            yield from walk_set_fields(each, object_type, f"{path}[{index}]")
    elif isinstance(value, Mapping) and visible_fields(object_type):
        for name, field_type in visible_fields(object_type).items():
            yield from walk_set_fields(value.get(name), field_type, f"{path}.{name}")
    elif value:
        yield path, value


def fields_by_path(facts):
    """Return every set field of the services, networks and volumes, by "OBJECT.PATH"."""
    types = {"service": "ServiceSpec", "network": "Network", "volume": "Volume"}
    subjects = (each for each in swarm_subjects(facts, min_api="1.44") if each.kind in types)
    return {
        key: value
        for each in subjects
        for key, value in walk_set_fields(each.documents["spec"], types[each.kind], each.name)
    }


def test_a_backup_has_the_same_fields_as_the_api(backup):
    assert fields_by_path(backup) == fields_by_path(LIVE)
    # A sample value, 0.5 s in nanoseconds, shows that the comparison reaches nested fields.
    assert fields_by_path(backup)["shop_idle.TaskTemplate.ContainerSpec.Healthcheck.StartInterval"] == 500_000_000


def test_a_compose_file_has_the_fields_that_docker_deployed():
    stack = fields_by_path(read_stack(RECORDED / "compose.yaml", {}))
    live = fields_by_path(LIVE)
    differing_paths = [path for path, value in stack.items() if live.get(f"shop_{path}") != value]
    differing_fields = {path.split(".")[-1] for path in differing_paths}
    # Docker adds the stack's prefix, ids, the tag `latest` and VXLAN ids, and omits the default restart policy.
    assert differing_fields == {"Name", "Source", "Target", "Image", "Options", "Condition"}


def test_compose_file_differs_from_the_api_only_in_pinning_and_subnets():
    stack = attributes(read_stack(RECORDED / "compose.yaml", {}))
    live = attributes(LIVE)
    differences = set()
    for name, stack_attributes in stack.items():
        live_attributes = live[f"shop_{name}"]
        differences |= {(name, key) for key, value in stack_attributes.items() if value != live_attributes[key]}
    # A Compose file has neither the nodes, on which pinning depends, nor the subnets that Docker allocates.
    # The pairs are (object, attribute); one of the services is itself named "pinned".
    pinning = {("proxy", "pinned"), ("pinned", "pinned"), ("pinned", "pinned_by_label")}
    assert differences == pinning | {("front", "subnet"), ("sealed", "subnet")}


@pytest.mark.parametrize(
    ("check", "text"),
    [("constraints", "shop_pinned"), ("updates", ": updating"), ("known", "options (VolumeOptions.Subpath)")],
)
def test_general_checks_read_a_backup_like_the_api(backup, check, text):
    """`check` is a check's id, and `text` is part of its finding. "known" finds options that Docker 19.03 lacks."""

    def finding_text(facts):
        return {each.id: each.finding for each in run_preflight_checks(facts, "19.03")}[check]

    assert finding_text(backup) == finding_text(LIVE)
    assert text in finding_text(backup)


def test_findings_name_the_affected_objects_but_no_secret(backup):
    results = [*check_risks(load_rules(), "29.0.0", [backup]), *run_preflight_checks(backup, "29.0.0")]
    by_rule = {(each.id, each.result): each.finding for each in results}
    assert "affects shop_proxy." in by_rule["traefik-api", "error"]
    assert "affects shop_six." in by_rule["overlay-ipv6-subnet", "error"]
    assert "may affect shop_db." in by_rule["local-volume-unpinned", "warning"]
    # The recorded swarm has a password in a service's spec.
    assert "planted-password" in repr(backup.services)
    assert "planted-password" not in repr(results)


def test_checks_that_need_task_templates_are_unknown_without_them(backup):
    specs = ({key: each["Spec"][key] for key in ("Name", "Mode")} for each in backup.services)
    facts = replace(backup, services=[{"Spec": each} for each in specs])
    results = {each.id: each.result for each in run_preflight_checks(facts, "24.0.0")}
    assert results["replicas"] == "warning"  # this check needs only the mode
    assert results["constraints"] == "unknown"
    assert results["known"] == "unknown"  # whether the target version knows every option
