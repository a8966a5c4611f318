"""The docker command lines that create and update a service."""

from fakes.cluster import machine
from fakes.engine import FakeEngine
from swarmdrill._internal.lab.workload import services
from swarmdrill._internal.lab.workload.options import FileMount, MountReplacement

CREATE = "service create --detach --no-resolve-image --name web"
UPDATE = "service update --detach --no-resolve-image"


def only_command(engine: FakeEngine) -> str:
    (line,) = engine.shell_commands
    return line


def test_create_passes_all_options() -> None:
    engine = FakeEngine("manager1")
    services.create(
        machine("manager1", engine),
        "web",
        replicas=2,
        networks=["mesh"],
        port=8080,
        environment={"VERSION": "1", "GREETING": "good day"},
        secrets=[FileMount("password-1", "password"), FileMount("other")],
        configs=[FileMount("settings-1", "/settings")],
    )
    assert only_command(engine) == (
        f"{CREATE} --replicas 2 --secret source=password-1,target=password --secret other "
        "--config source=settings-1,target=/settings --network mesh --publish 8080:80 "
        "--env VERSION=1 --env 'GREETING=good day' nginx"
    )


def test_create_without_options_uses_dockers_defaults() -> None:
    engine = FakeEngine("manager1")
    services.create(machine("manager1", engine), "web")
    assert only_command(engine) == f"{CREATE} nginx"


def test_zero_replicas_is_passed_explicitly() -> None:
    engine = FakeEngine("manager1")
    services.create(machine("manager1", engine), "web", replicas=0)
    assert only_command(engine) == f"{CREATE} --replicas 0 nginx"


def test_is_global_creates_a_global_service() -> None:
    engine = FakeEngine("manager1")
    services.create(machine("manager1", engine), "web", is_global=True, port=8080)
    assert only_command(engine) == f"{CREATE} --mode global --publish 8080:80 nginx"


def test_update_sets_replicas_and_adds_variables() -> None:
    engine = FakeEngine("manager1")
    services.update(machine("manager1", engine), "web", replicas=4, environment={"VERSION": "2"})
    assert only_command(engine) == f"{UPDATE} --replicas 4 --env-add VERSION=2 web"


def test_rotate_replaces_the_secret_and_config() -> None:
    engine = FakeEngine("manager1")
    services.rotate_secret_and_config(
        machine("manager1", engine),
        "web",
        secret=MountReplacement("password-1", FileMount("password-2", "password")),
        config=MountReplacement("settings-1", FileMount("settings-2", "/settings")),
    )
    assert only_command(engine) == (
        f"{UPDATE} --secret-rm password-1 --secret-add source=password-2,target=password "
        "--config-rm settings-1 --config-add source=settings-2,target=/settings web"
    )


def test_rebalance_forces_an_update_of_all_tasks_at_once() -> None:
    engine = FakeEngine("manager1")
    services.rebalance(machine("manager1", engine), "web")
    assert only_command(engine) == f"{UPDATE} --force --update-parallelism 0 web"
