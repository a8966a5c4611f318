"""An upgrade risk rule can test any field of a service, network, volume or daemon.json.

Each condition is the TOML of a rule's `when` table. Its keys are field paths in the Engine API's objects, to which the
Compose file is converted: durations are in nanoseconds, sizes in bytes, and file modes are decimal (0400 is 256).
In a value, `*` is a wildcard, `!` negates, and `<` and `>` compare numbers. A missing field equals false and 0.
All keys of a condition must match, and keys that lead through one list must match the same item.

A path starts with `spec` (the object itself), `container` (a service's ContainerSpec), `network` (a service's network)
or `config` (daemon.json).

In the stack, `app` sets many fields. `plain` sets only invalid ones, so it has Docker's defaults.
"""

import pytest

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.commands.upgrade.preflight.sources.stack import read_stack
from swarmdrill._internal.commands.upgrade.risks.matching import check_risks
from swarmdrill._internal.commands.upgrade.risks.rules import RuleSet, load_rules

STACK = """
services:
  app:
    image: shop:1
    user: "1000"
    init: true
    command: serve --port "80 81"
    cap_add: [net_admin]
    extra_hosts: ["db:192.0.2.1"]
    labels: [com.example.tier=front]
    stop_grace_period: 1m30s
    secrets: [token, {source: key, target: tls.key, mode: 0400}]
    ports: ["127.0.0.1:8000-8001:9000-9001/udp", 443]
    volumes: ["data:/data", "/srv:/srv:ro,rshared"]
    networks: {back: {aliases: [api]}}
    ulimits: {nofile: {soft: 10, hard: 20}}
    deploy:
      endpoint_mode: dnsrr
      update_config: {order: start-first}
      resources: {limits: {cpus: "0.5", memory: 64M}}
  plain: {image: shop:1, user: [malformed], command: 'unclosed "quote', healthcheck: {retries: many}}
networks:
  back: {attachable: true, driver_opts: {com.docker.network.driver.mtu: 1400}}
volumes:
  data: {driver_opts: {type: nfs, o: "addr=192.0.2.2,vers=3"}}
"""
DAEMON = {"default-address-pools": [{"base": "10.8.0.0/16", "size": 24}], "registry-mirrors": []}


@pytest.fixture
def load_rule(tmp_path, monkeypatch):
    """Return a function that loads one rule, without the built-in ones, which take long to load."""
    monkeypatch.setattr("swarmdrill._internal.commands.upgrade.risks.rules.BUILT_IN_RULES_DIRECTORY", tmp_path / "none")

    def load(kind, condition) -> RuleSet:
        texts = "".join(f'{key} = "own"\n' for key in ("id", "symptom", "remedy", "source"))
        (tmp_path / "own.toml").write_text(f'[[rule]]\n{texts}kind = "{kind}"\nversions = "*"\nwhen = {{{condition}}}')
        return load_rules([tmp_path / "own.toml"])

    return load


@pytest.mark.parametrize(
    ("kind", "condition", "expected"),
    [
        ("service", "container.User = 1000, container.Init = true", ["app"]),
        ("service", "container.Init = false", ["plain"]),
        ("service", 'container.Args = "serve*80 81"', ["app"]),
        ("service", 'container.CapabilityAdd = "CAP_NET_ADMIN", container.Hosts = "192.0.2.1 db"', ["app"]),
        ("service", 'container.Labels."com.example.tier" = "front"', ["app"]),
        ("service", 'container.Labels."com.example.tier" = "back"', []),
        ("service", "container.StopGracePeriod = 90000000000", ["app"]),
        ("service", 'container.Secrets = {SecretName = "key", File = {Name = "tls.key", Mode = 256}}', ["app"]),
        ("service", 'container.Ulimits = {Name = "nofile", Hard = ">10"}', ["app"]),
        ("service", 'container.Mounts = {ReadOnly = true, BindOptions.Propagation = "rshared"}', ["app"]),
        ("service", 'container.Mounts = {ReadOnly = true, Type = "volume"}', []),  # the read-only mount is the bind
        ("service", 'container.Mounts.Target = ["!/data", "!/srv"]', []),  # both mounts are excluded
        ("service", 'container.Mounts.Target = "!/data"', ["app"]),  # /srv matches
        ("service", 'spec.EndpointSpec.Ports = {PublishedPort = 8001, TargetPort = 9001, Protocol = "udp"}', ["app"]),
        ("service", "spec.EndpointSpec.Ports = {PublishedPort = 0, TargetPort = 443}", ["app"]),
        ("service", 'spec.EndpointSpec.Mode = "vip"', ["plain"]),
        ("service", 'spec.UpdateConfig.Order = "start-first", spec.TaskTemplate.Networks.Aliases = "api"', ["app"]),
        ("service", "spec.TaskTemplate.Resources.Limits = {NanoCPUs = 500000000, MemoryBytes = 67108864}", ["app"]),
        ("service", 'spec.TaskTemplate.Resources.Limits.MemoryBytes = ">2000000000"', []),
        ("service", 'spec.TaskTemplate.Resources.Limits.MemoryBytes = "<2000000000"', ["app"]),
        ("service", "network.Attachable = true", ["app"]),
        ("network", 'spec.Options."com.docker.network.driver.mtu" = "<1500"', ["back"]),
        ("volume", 'spec.Driver = "local", spec.Options.o = "*vers=3*"', ["data"]),
        ("volume", 'spec.Options.o = "*vers=4*"', []),
        ("daemon", 'config.default-address-pools.base = "10.*"', ["all nodes"]),
        ("daemon", 'config = "registry-mirrors"', ["all nodes"]),  # a mapping matches by its keys
        ("daemon", 'config.registry-mirrors = "*"', []),  # the list is empty
    ],
)
def test_a_condition_selects_objects_by_their_fields(load_rule, tmp_path, kind, condition, expected):
    """`expected` has the names of the objects that the rule matches."""
    (tmp_path / "compose.yaml").write_text(STACK)
    checks = check_risks(load_rule(kind, condition), "29.0.0", [read_stack(tmp_path / "compose.yaml", {})], DAEMON)
    assert [name for each in checks if each.risk for name in each.risk.names] == expected


@pytest.mark.parametrize(
    ("kind", "condition", "error"),
    [
        ("service", 'container.healthcheck.Test = "*"', "no field healthcheck; did you mean Healthcheck"),
        ("volume", 'spec.Size = "*"', "no field Size; the fields are Name, Driver"),
        ("network", 'container.User = "*"', "unknown key container.User"),
        ("service", 'tag = "!=1.2"', "expected a version range"),
        ("service", 'image = "!nginx"', "expected a version range"),
    ],
)
def test_a_condition_that_could_never_match_is_rejected(load_rule, kind, condition, error):
    with pytest.raises(UsageProblem, match=error):
        load_rule(kind, condition)
