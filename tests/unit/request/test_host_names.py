"""No step runs before the engines can resolve the names that provisioning gave their nodes."""

from fakes.simulator.commands.project import WEB, simulated_project
from swarmdrill._internal.commands.certify.run import run_drill
from swarmdrill._internal.pipeline.context import DrillRequest
from swarmdrill._internal.request.compose_file import read_compose
from swarmdrill._internal.request.drill_file import Disaster, read_drill


def test_first_step_waits_until_every_engine_sees_the_names(fake_time, tmp_path):
    with simulated_project(fake_time, tmp_path, workers=1) as project:
        stale, changed, stale_at_steps = set(), set(), []

        def change_names(command):
            stale.add(command.daemon.name)
            changed.add(command.daemon.name)

        project.handlers.perform(r".*>> /etc/hosts.*", change_names)
        project.handlers.perform(r".*find -L /etc/hosts .*", lambda command: stale.discard(command.daemon.name))
        project.handlers.perform("use-names", lambda _: stale_at_steps.append(stale - {"client"}))
        project.write_stack({"web": WEB})
        step = {"run": "use-names", "on": "manager1"}
        project.write_drill({"provision": [step], "backup": [{"run": "true"}], "restore": [{"run": "true"}]})
        stacks = {"app": read_compose(tmp_path / "compose.yaml", {})}
        request = DrillRequest(read_drill(tmp_path / "drill.yaml"), stacks)

        run_drill(request, Disaster.STACK_REMOVED, project.cluster, project.cluster.client_machine)

    assert changed >= {"manager1", "worker1"}
    assert stale_at_steps == [set()]
