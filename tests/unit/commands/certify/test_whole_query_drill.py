"""Complete drills of a volume that only a query lists, on a simulated swarm."""

from itertools import count

import pytest

from fakes.simulator.commands.project import DATABASE, USERS_FILE, USERS_QUERY, simulated_project
from fakes.simulator.commands.volumes import VolumeFiles
from fakes.simulator.daemon import volume_path
from fakes.simulator.files import File
from swarmdrill._internal.commands.certify.run import run_drill
from swarmdrill._internal.pipeline.context import DrillRequest
from swarmdrill._internal.request.compose_file import read_compose
from swarmdrill._internal.request.drill_file import read_drill

VOLUME = volume_path("app_data")
ALL_FILES = ("users", "photo", ".swarmdrill-marker")
CHANGED = {"change": [{"run": "rename"}]}
ONLY_QUERIES = {"exclude": ["data"], "queries": [USERS_QUERY | {"volume": "data"}]}
PASS, UNPROVEN, LOSS = ["restores"], ["unknown", "data-not-proven"], "restores-with-losses"


@pytest.mark.parametrize(
    ("names", "backup_index", "data", "result"),
    [
        pytest.param(ALL_FILES, -1, {}, PASS, id="whole volume"),
        pytest.param(ALL_FILES, 0, {}, [LOSS, "data-stale"], id="earlier backup"),
        pytest.param(["users"], -1, CHANGED, [LOSS, "data-missing"], id="only the queried file"),
        pytest.param(["users"], -1, CHANGED | ONLY_QUERIES, PASS, id="only the queries count"),
        pytest.param(["users"], -1, ONLY_QUERIES, UNPROVEN, id="only a query of unknown age"),
        pytest.param(["users", "photo"], -1, CHANGED, [*PASS, "hidden-files-skipped"], id="no marker, but a change"),
        pytest.param(["users", "photo"], -1, {}, [*UNPROVEN, "hidden-files-skipped"], id="neither"),
    ],
)
def test_a_query_proves_only_what_it_reads(fake_time, tmp_path, names, backup_index, data, result):
    with simulated_project(fake_time, tmp_path) as project:
        VolumeFiles(project.world)
        files, numbers = project.world.daemons["manager1"].files, count()
        backups = []

        def restore(_):
            for name in names:
                files.write(f"{VOLUME}/{name}", backups[backup_index][name])

        project.handlers.perform("rename", lambda _: files.write(USERS_FILE, File.of(f"user {next(numbers)}")))
        project.handlers.perform("save-files", lambda _: backups.append(files.below(VOLUME)))
        project.handlers.perform("restore-files", restore)
        seed = [{"run": f"echo alice > {USERS_FILE}\necho picture > {VOLUME}/photo"}]
        project.write_stack({"db": DATABASE})
        project.write_drill(
            {
                "data": {"seed": seed, "queries": [USERS_QUERY]} | data,
                "backup": [{"run": "save-files"}],
                "restore": [{"run": "restore-files"}],
                "disasters": ["volumes-lost"],
            }
        )
        loaded = read_drill(project.directory / "drill.yaml")
        request = DrillRequest(loaded, {"app": read_compose(project.directory / "compose.yaml", {})})
        outcome = run_drill(request, loaded.spec.disaster_names[0], project.cluster, project.cluster.client_machine)
    assert [outcome.verdict, *(reason.id for reason in outcome.reasons)] == result
