"""Every built-in upgrade risk rule matches the setup that should trigger it, and none that is slightly different.

For each rule, rule_cases.yaml has the expected result, the triggering setup, and near misses: small changes to it.
A rule's result is "error" or "warning". A rule that does not match has no result.

A setup is a mapping with the keys of one Compose service, and with these keys for the upgrade and the swarm:

    to            the target Docker version
    nodes         each node's current Docker version; [] means that the nodes are unknown
    architecture  the nodes' CPU architecture
    network       API fields of the service's network
    daemon        the content of daemon.json
    info          the output of `docker info`
    state_bytes   the size of the swarm's state
"""

import json
from dataclasses import replace
from pathlib import Path
from typing import NamedTuple

import pytest
import yaml

from swarmdrill._internal.commands.upgrade.preflight.sources.stack import read_stack
from swarmdrill._internal.commands.upgrade.risks.matching import check_risks
from swarmdrill._internal.commands.upgrade.risks.patterns import matches
from swarmdrill._internal.commands.upgrade.risks.rules import load_rules

RULES = load_rules()
DOCKER_SOCKET_MOUNT = "volumes: ['/var/run/docker.sock:/var/run/docker.sock:ro']"
DEFAULT_NODE_VERSIONS = ["26.1.5+dfsg1"] * 2
# Named volumes that the service of any setup may mount.
VOLUMES = {
    "nfs": {"driver_opts": {"type": "nfs", "o": "addr=files"}},
    "cifs": {"driver_opts": {"type": "cifs", "o": "vers=3.0"}},
    "cifs-with-addr": {"driver_opts": {"type": "cifs", "o": "vers=3.0,addr=files"}},
}


class RuleCase(NamedTuple):
    """A rule's entry in rule_cases.yaml."""

    expected_result: str
    trigger: dict  # a setup that the rule matches
    near_misses: list[dict]  # each overrides some keys of the trigger, so that the rule no longer matches


def load_cases() -> dict[str, RuleCase]:
    entries = yaml.safe_load(Path(__file__).with_name("rule_cases.yaml").read_bytes())
    return {rule: RuleCase(result, trigger, near_misses) for rule, (result, trigger, *near_misses) in entries.items()}


CASES = load_cases()


def fake_nodes(setup):
    """Return the API documents of one manager for each version in `nodes`. They have the labels n=0, n=1 and so on."""
    return [
        {
            "Spec": {"Role": "manager", "Labels": {"n": str(number)}},
            "Description": {
                "Engine": {"EngineVersion": version},
                "Platform": {"Architecture": setup.get("architecture")},
            },
        }
        for number, version in enumerate(setup.get("nodes", DEFAULT_NODE_VERSIONS))
    ]


def read_stack_without_variables(file):
    """Return the facts that the rules check, as read from a Compose file."""
    return read_stack(file, {})


def check_rule(directory, rule, setup):
    """Return the results of `rule` for a swarm with one service: ["error"], ["warning"], or [] if it does not match."""
    return [each.result for each in match_rule(directory, rule, setup)]


def match_rule(directory, rule, setup):
    file = directory / "compose.yaml"
    # The whole setup serves as the Compose service. `read_stack` ignores the keys that describe the swarm.
    file.write_text(json.dumps({"services": {"app": setup}, "volumes": VOLUMES}))
    stack_facts = read_stack_without_variables(file)
    # A Compose file says nothing about the swarm, so add those facts from the setup.
    service_network, *other_networks = stack_facts.networks
    swarm_facts = replace(
        stack_facts,
        nodes=fake_nodes(setup),
        networks=[service_network | setup.get("network", {}), *other_networks],
        docker_info=setup.get("info"),
        state_bytes=setup.get("state_bytes"),
    )
    only_this_rule = replace(RULES, rules={rule: RULES.rules[rule]})
    checks = check_risks(only_this_rule, setup["to"], [swarm_facts], setup.get("daemon"))
    return [each for each in checks if each.id == rule]


def parse_mapping(setup):
    """Parse "key: value, ..." as a YAML mapping."""
    return yaml.safe_load(f"{{{setup}}}")


@pytest.mark.parametrize("rule", sorted({*RULES.rules, *CASES}))
def test_rule_matches_its_trigger_and_no_near_miss(rule, tmp_path):
    """A rule without a case fails here, and so does a case without a rule."""
    expected, trigger, near_misses = CASES[rule]
    assert check_rule(tmp_path, rule, trigger) == [expected]
    assert near_misses
    matching_near_misses = [each for each in near_misses if check_rule(tmp_path, rule, trigger | each)]
    assert matching_near_misses == []


@pytest.mark.parametrize(
    ("rule", "change"),
    [
        # The trigger is a Traefik older than 2.11.31 or 3.6.1 that mounts the Docker socket.
        pytest.param("traefik-api", "image: traefik:v2.11", id="image tag without a patch version"),
        pytest.param("traefik-api", "image: traefik", id="image without a tag"),
        pytest.param("traefik-api", "volumes: []", id="no visible access to the Docker socket"),
        pytest.param("traefik-api", "deploy: {replicas: 0}", id="service without tasks"),
        # The target 28.0.0 is affected, but 28.0.1 is not.
        pytest.param("config-from-network", "to: '28.0'", id="target without a patch version"),
        # The risk depends on the version that the nodes are upgraded from.
        pytest.param("encrypted-overlay-to", "nodes: []", id="current version unknown"),
        # The trigger is a service with a local volume whose task can move to another node.
        pytest.param("local-volume-unpinned", "volumes: ['/srv/db:/d']", id="bind mount instead of a volume"),
        pytest.param(
            "local-volume-unpinned",
            "deploy: {placement: {constraints: [node.role == manager]}}",
            id="constraint that several nodes meet",
        ),
        pytest.param(
            "local-volume-unpinned",
            "nodes: [], deploy: {placement: {constraints: [node.role == manager]}}",
            id="constraint with unknown nodes",
        ),
        pytest.param(
            "local-volume-unpinned",
            "nodes: [], deploy: {replicas: 2, placement: {constraints: [node.labels.n == 0]}}",
            id="label for several replicas",
        ),
    ],
)
def test_an_uncertain_match_is_a_warning(rule, change, tmp_path):
    """`change` alters the rule's trigger so that the risk is neither certain nor ruled out."""
    uncertain_setup = CASES[rule].trigger | parse_mapping(change)
    assert check_rule(tmp_path, rule, uncertain_setup) == ["warning"]


@pytest.mark.parametrize(
    ("rule", "setup", "expected"),
    [
        # A removed daemon.json option is an error even if its value is empty or zero.
        ("graph-removed", "to: 24.0.0, daemon: {graph: ''}", "error"),
        ("cluster-store-removed", "to: 24.0.0, daemon: {cluster-store-opts: {}}", "error"),
        ("api-cors-header-removed", "to: 29.0.0, daemon: {api-cors-header: ''}", "error"),
        ("oom-score-adjust-removed", "to: 26.0.0, daemon: {oom-score-adjust: 0}", "error"),
        # For an earlier target, api-cors-header is only a warning.
        ("api-cors-header-removed", "to: 27.0.1, daemon: {api-cors-header: '*'}", "warning"),
        # Services that use the Docker API, through the socket or through a proxy.
        ("docker-socket-api", f"to: 25.0.0, nodes: [24.0.9], {DOCKER_SOCKET_MOUNT}", "warning"),
        ("docker-socket-api", "to: 29.0.0, environment: ['DOCKER_HOST=tcp://proxy:2375']", "warning"),
        ("swarm-cronjob-api", f"to: 29.0.0, image: crazymax/swarm-cronjob:1.13.0, {DOCKER_SOCKET_MOUNT}", "warning"),
        # The risk shows only in the text of a health check, a command or an entrypoint.
        ("localhost-healthcheck", "to: 28.5.2, nodes: [], healthcheck: {test: 'nc -z localhost 80'}", "warning"),
        ("io-uring-blocked", "to: 28.5.2, nodes: [], command: postgres -c io_method=io_uring", "warning"),
        ("io-uring-blocked", "to: 28.5.2, nodes: [], entrypoint: serve --io=io_uring", "warning"),
        ("interface-order", "to: 28.0.0, ports: ['80:80'], command: serve --interface eth0", "warning"),
    ],
)
def test_rule_matches_its_other_forms(rule, setup, expected, tmp_path):
    """These setups differ from the rule's trigger in rule_cases.yaml, and must match too."""
    assert check_rule(tmp_path, rule, parse_mapping(setup)) == [expected]


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ("image: telegraf:1.36.3", ["telegraf-api"]),
        ("image: telegraf", ["telegraf-api"]),
        ("image: telegraf:1.36.3, volumes: [], environment: ['DOCKER_HOST=tcp://proxy:2375']", ["telegraf-api"]),
        ("image: telegraf:1.37.0", []),
        ("image: telegraf:1.20.0, nodes: [24.0.9], to: 25.0.5", ["telegraf-docker-input"]),
        ("image: telegraf:1.22.0, nodes: [24.0.9], to: 25.0.5", ["docker-socket-api"]),
        ("image: telegraf:1.31.0, nodes: [24.0.9], to: 25.0.5", []),
        ("image: telegraf:1.37.0, nodes: [24.0.9], to: 25.0.5", []),
        ("image: swarmpit/agent", ["docker-socket-api"]),
        ("image: swarmpit/agent, environment: [DOCKER_API_VERSION=1.41]", ["fixed-api-version"]),
        ("image: swarmpit/agent, environment: [DOCKER_API_VERSION=1.44]", []),
        # An unknown client may ignore the variable.
        ("image: team/agent, environment: [DOCKER_API_VERSION=1.44]", ["docker-socket-api"]),
    ],
)
def test_the_general_api_warning_is_only_for_clients_that_no_other_rule_decides(change, expected, tmp_path):
    setup = parse_mapping(f"to: 29.1.3, {DOCKER_SOCKET_MOUNT}") | parse_mapping(change)
    rules = ("docker-socket-api", "fixed-api-version", "telegraf-api", "telegraf-docker-input")
    assert [rule for rule in rules if check_rule(tmp_path, rule, setup)] == expected


@pytest.mark.parametrize("target", ["23.0.6", "24.0.9", "25.0.5", "26.1.5", "27.5.1", "28.5.2", "29.10.2"])
def test_an_ordinary_stack_gets_few_warnings_on_the_last_release_of_a_series(target, tmp_path):
    """The rules must not be noisy: a typical proxy and web service match only those in `expected_by_target`."""
    file = tmp_path / "compose.yaml"
    file.write_text(f"""
services:
  proxy: {{image: 'traefik:v3.6.1', ports: ['80:80'], networks: [public], {DOCKER_SOCKET_MOUNT}}}
  web:
    image: ghcr.io/team/shop:1
    networks: [public, default]
    volumes: ['./nginx.conf:/etc/nginx/nginx.conf:ro', '/etc/localtime:/etc/localtime:ro']
    healthcheck: {{test: 'curl -f http://localhost/'}}
networks: {{public: {{external: true}}}}
""")
    daemon_json = {"log-driver": "local", "exec-opts": ["native.cgroupdriver=systemd"], "features": {"buildkit": True}}
    checks = check_risks(RULES, target, [read_stack_without_variables(file)], daemon_json)
    matched_rules = {each.id for each in checks if each.risk}
    expected_by_target = {
        "28.5.2": {"containerd-open-files"},
        "29.10.2": {"open-files-limit", "image-store-new-nodes", "ingress-ipv6-exposure"},
    }
    assert matched_rules == expected_by_target.get(target, set())


@pytest.mark.parametrize(
    ("value", "pattern", "expected"),
    [("29.2.1", "<=29.2", True), ("29.10.0", "<29.3", False), ("2.10", "<2.11.31", True), ("1a2b3c", "<2", None)],
    ids=["bound includes its patch releases", "10 is more than 3", "whole series is below the bound", "not a version"],
)
def test_version_matches_a_range_by_its_numbers(value, pattern, expected):
    """The result is None if the value is not a version."""
    assert matches(value, [pattern]) is expected


def test_a_warning_describes_what_is_unknown(tmp_path):
    file = tmp_path / "compose.yaml"
    file.write_text("services: {proxy: {image: 'traefik:v2.11'}, db: {}}")
    checks = check_risks(RULES, "29.0.0", [read_stack_without_variables(file)])
    findings = {each.id: each.finding for each in checks}
    assert "proxy (cannot determine: the image's exact version)" in findings["traefik-api"]
    assert "db, proxy (cannot determine: the current Docker version)" in findings["open-files-limit"]


@pytest.mark.parametrize(
    ("rule", "change", "scope"),
    [
        pytest.param("docker-socket-api", "nodes: [29.3.0], to: 29.9.0", "existing", id="same minimum API"),
        pytest.param("docker-socket-api", "nodes: [28.5.2], to: 29.9.0", "specific", id="higher minimum API"),
        pytest.param("docker-socket-api", "nodes: [29.3.0], to: 29.2.1", "specific", id="higher after a downgrade"),
        pytest.param("host-and-other-network", "nodes: [28.1.0], to: 28.5.2", "existing", id="all nodes have it"),
        pytest.param("host-and-other-network", "nodes: [28.1.0, 27.5.1], to: 28.5.2", "specific", id="one lacks it"),
        pytest.param("host-and-other-network", "nodes: [], to: 28.5.2", "specific", id="unknown nodes"),
        pytest.param("local-volume-unpinned", "nodes: [28.5.1, 28.5.1], to: 28.5.2", "specific", id="every version"),
        pytest.param("overlay-dns-29", "nodes: [29.3.0, 29.3.0], to: 29.4.0", "specific", id="every upgrade"),
        pytest.param("tmpfs-mode", "nodes: [28.5.2+dfsg1], to: 29.0.0", "specific", id="unknown runtime"),
        pytest.param("containerd-open-files", "nodes: [28.1.0]", "common", id="the rule tests the current version"),
    ],
)
def test_a_risk_exists_already_only_if_the_upgrade_changes_nothing_about_it(rule, change, scope, tmp_path):
    (check,) = match_rule(tmp_path, rule, CASES[rule].trigger | parse_mapping(change))
    assert check.scope == scope


@pytest.mark.parametrize(
    ("version", "expected"),
    [("29.1.1", True), ("28.5.2+docker", True), ("29.0", True), ("29.1", None), ("27", False), ("19.03.15", False)],
)
def test_a_runtime_rule_applies_to_the_docker_versions_that_ship_it(version, expected):
    assert RULES.is_affected(RULES.rules["tmpfs-mode"], version) is expected


def test_a_network_risk_knows_the_services_that_use_the_network(tmp_path):
    file = tmp_path / "compose.yaml"
    file.write_text("services: {db: {networks: [lan]}, web: {}}\nnetworks: {lan: {driver: macvlan}}")
    risks = {each.id: each.risk for each in check_risks(RULES, "28.0.0", [read_stack_without_variables(file)])}
    assert risks["macvlan-parent-down"].services == ["db"]


def test_no_rule_affects_the_version_that_fixes_it():
    assert [rule.id for rule in RULES.rules.values() for each in rule.fixed_in if RULES.is_affected(rule, each)] == []
