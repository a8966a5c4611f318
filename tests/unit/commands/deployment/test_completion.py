"""A drill with `deploy` gets its stacks, data and probes from what the steps deployed."""

from pathlib import Path

import pytest
import yaml

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.redaction import mask_output
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.commands.deployment.completion import complete_drill
from swarmdrill._internal.commands.verify.drill.start import with_chosen_restore
from swarmdrill._internal.execution.docker_wrapper import Question
from swarmdrill._internal.execution.stack_adapter import mask_deployed_values
from swarmdrill._internal.preflight.checks import check_drill
from swarmdrill._internal.preflight.deploy_checks import find_deploy_errors, warn_of_replaced_placeholders
from swarmdrill._internal.request.deployment import ObservedDeployment, PortAnswer
from swarmdrill._internal.request.drill_file import Disaster, read_drill
from swarmdrill._internal.request.stacks.deployed import DeployedStack, load_deployed_stacks, merge_deployments

DRILL = {
    "version": 2,
    "lab": {"managers": 1},
    "deploy": [{"run": "make deploy"}],
    "backup": [{"run": "make backup"}],
    "keep": ["/srv/backups/"],
    "restore": [{"run": "make restore"}],
    "disasters": ["volumes-lost"],
}
REBUILD = {"name": "everything-lost", "restore": [{"run": "make rebuild"}]}


def mount(source, target, **options):
    return {"type": "bind" if source.startswith("/") else "volume", "source": source, "target": target, **options}


WEB_MOUNTS = [
    mount("uploads", "/uploads"),
    mount("/srv/media", "/media"),
    mount("/srv/backups", "/backups"),
    mount("/var/run/docker.sock", "/var/run/docker.sock"),
    mount("/opt/procedure/nginx.conf", "/etc/nginx/nginx.conf", read_only=True),
]
STACK = {
    "services": {
        "web": {"image": "nginx", "volumes": WEB_MOUNTS},
        "db": {"image": "postgres:17", "volumes": [mount("pgdata", "/var/lib/postgresql/data")]},
    },
    "volumes": {"uploads": {}, "pgdata": {}},
}


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def load(**keys):
    Path("drill.yaml").write_text(yaml.safe_dump({key: value for key, value in (DRILL | keys).items() if value}))
    return read_drill(Path("drill.yaml"), check_files=False)


def complete(stack=STACK, ports=None, **keys):
    return complete_drill(load(**keys), ObservedDeployment({"shop": stack}, ports=ports or {}))


def list_problems(drill):
    return check_drill(drill, Settings.read({"managers": "1"}, lambda _: None), {}, host_mode_ports=True).problems


def test_every_store_and_database_is_data():
    drill = complete()
    data = drill.spec.data
    assert (data.volumes, data.binds) == (["shop_pgdata", "shop_uploads"], ["/srv/media"])
    assert [entry.service for entry in data.databases] == ["shop_db"]
    assert list_problems(drill) == []


def test_exclusions_and_own_entries_take_precedence():
    data = complete(data={"exclude": ["pgdata", "/srv/media"], "volumes": ["uploads"]}).spec.data
    assert (data.volumes, data.binds, data.databases) == (["uploads"], [], [])
    (entry,) = complete(data={"databases": [{"service": "db", "ignore": ["shop.sessions"]}]}).spec.data.databases
    assert entry.ignore == ["shop.sessions"]


@pytest.mark.parametrize("choice", [None, "binds", "exclude"])
def test_writable_mount_of_the_repository_needs_a_choice(choice):
    stack = {"services": {"proxy": {"image": "nginx", "volumes": [mount("/opt/procedure/acme.json", "/acme.json")]}}}
    stack = merge_deployments(STACK, stack)
    Path("acme.json").write_text("{}")
    drill = complete(stack, carry=["acme.json"], data={choice: ["./acme.json"]} if choice else None)
    assert ["./acme.json" in problem for problem in list_problems(drill)] == ([] if choice else [True])


def test_directory_that_the_steps_create_in_the_repository_is_data():
    stack = {"services": {"web": {"image": "nginx", "volumes": [mount("/opt/procedure/state/web", "/data")]}}}
    Path("state/web").mkdir(parents=True)
    Path("state/web/.gitkeep").touch()
    drill = complete(stack, carry=["state/web/.gitkeep"])
    assert drill.spec.data.binds == ["/opt/procedure/state/web"]
    assert list_problems(drill) == []


def test_answering_ports_are_probed_unless_the_drill_probes_them():
    ports = {80: PortAnswer.HTTP, 5432: PortAnswer.TCP, 8080: PortAnswer.HTTP, 9000: PortAnswer.SILENT}
    probes = complete(ports=ports, probes=[{"http": "http://{node}:8080/health"}]).spec.probes
    assert [probe.url for probe in probes] == ["http://{node}:8080/health", "http://{node}:80/", "tcp://{node}:5432"]


def test_deployed_stack_names_no_uncarried_file_of_this_host(tmp_path):
    Path("site.conf").write_text("carried")
    (tmp_path / "production.key").write_text("not carried")
    objects = {"configs": {"site": {"file": "/opt/procedure/site.conf"}}}
    objects["secrets"] = {"key": {"file": str(tmp_path / "production.key")}}
    stack = load_deployed_stacks(complete(STACK | objects, carry=["site.conf"]))["shop"]
    assert [file.name for file in stack.referenced_files() if file.exists()] == ["site.conf"]


def test_deployed_values_are_masked():
    service = {"image": "nginx", "environment": {"WORD": "from-sops-4711"}, "command": ["--pass", "exported-4712"]}
    model = {"services": {"web": service}}
    question = Question(None, "shop", yaml.safe_dump(model), {"PASS_WORD": "exported-4712", "OTHER": "unused-4713"})
    mask_deployed_values(load(), DeployedStack("shop", model, load().spec), question)
    assert mask_output("from-sops-4711 exported-4712 unused-4713 shop_web") == "$WORD $PASS_WORD unused-4713 shop_web"


@pytest.mark.parametrize(
    ("lab", "engine", "is_refused"),
    [
        ({"allow": ["registry.example.com", "192.0.2.7", "192.0.2.0/24:443"]}, "26.1.5", False),
        ({"network": "open"}, "26.1.5", True),
        ({"allow": ["192.0.2.0/24"]}, "26.1.5", True),
        ({"allow": ["192.0.2.0/24:2049"]}, "26.1.5", True),
        ({}, "20.10.24", True),
    ],
)
def test_lab_that_could_reach_production_or_hide_the_stacks_is_refused(lab, engine, is_refused):
    assert bool([*find_deploy_errors(load(lab=lab), engine, use_stand_ins=False)]) is is_refused


@pytest.mark.parametrize(
    ("keys", "error"),
    [
        ({"stack": "stack.yml"}, "set deploy or stacks"),
        ({"deploy": [{"service": "web", "run": "migrate"}]}, "before any service exists"),
        ({"restore": None, "disasters": ["volumes-lost", REBUILD]}, "volumes-lost has no restore"),
        ({"disasters": [REBUILD | {"on": "manager1"}]}, "remove on from everything-lost"),
    ],
)
def test_contradictory_drill_is_refused(keys, error):
    with pytest.raises(UsageProblem, match=error):
        load(**keys)


def test_each_disaster_gets_its_own_restore_or_the_drills():
    custom = {"name": "table-dropped", "run": "drop", "restore": [{"run": "make table"}]}
    drill = load(disasters=["volumes-lost", REBUILD, custom])
    commands = [drill.for_disaster(name).spec.restore[0].run for name in drill.spec.disaster_names]
    assert commands == ["make restore", "make rebuild", "make table"]
    assert load(restore=None, disasters=[REBUILD]).for_disaster(Disaster.EVERYTHING_LOST).spec.restore


@pytest.mark.parametrize(("start", "command"), [(None, "make rebuild"), ("deployed-stacks", "make restore")])
def test_real_backup_gets_the_restore_of_the_disaster_that_the_lab_causes(start, command):
    drill = load(disasters=["volumes-lost", REBUILD], verify_starts_on=start)
    assert [step.run for step in with_chosen_restore(drill, 1).spec.restore] == [command]


@pytest.mark.parametrize(
    ("disaster", "ids", "warns"),
    [("everything-lost", "any", True), ("everything-lost", "same", False), ("stack-removed", "any", False)],
)
def test_check_warns_of_placeholders_that_a_rebuild_replaces(disaster, ids, warns):
    keys = {"stack": "stack.yml", "external": {"secrets": ["key"]}, "disasters": [disaster], "judge": {"ids": ids}}
    assert bool([*warn_of_replaced_placeholders(load(deploy=None, **keys), [])]) is warns
