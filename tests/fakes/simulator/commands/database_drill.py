"""A whole drill of a `FakeDatabase`, whose backup and restore copy its volume."""

import json

from pydantic import TypeAdapter

from fakes.simulator.commands.database import FakeDatabase
from fakes.simulator.commands.project import DATABASE
from fakes.simulator.daemon import volume_path
from swarmdrill._internal.commands.certify.run import run_drill
from swarmdrill._internal.pipeline.context import DrillRequest
from swarmdrill._internal.pipeline.outcome import DrillOutcome
from swarmdrill._internal.request.compose_file import read_compose
from swarmdrill._internal.request.drill_file import read_drill

VOLUME = volume_path("app_data")
BACKUP = {"run": f"rm -rf /root/data && cp -a {VOLUME} /root/data"}
RESTORE = {"run": f"rm -rf {VOLUME} && cp -a /root/data {VOLUME}"}
ADD_ORDER = {"run": "add-order"}
PASS, FAIL = "restores", "restores-with-losses"


class Drill:
    def __init__(self, project):
        self.project, self.database = project, FakeDatabase(project)
        self.services = {"db": DATABASE}
        project.handlers.add("volume-files", self._list_no_other_files)

    @staticmethod
    def _list_no_other_files(command):
        request = json.loads(command.stdin)
        return None if request["wipe"] else "# ok\n" * len(request["paths"])

    def edit(self, title, change):
        def act():
            with self.database.editing() as content:
                change(content)

        self.project.when(title, act)

    def spoil_backup(self, change):
        """Change the backup just before the restore copies it."""
        self.project.handlers.add(RESTORE["run"], lambda _: self.database.edit_copy("/root/data/database", change))

    def skip_backups_from(self, title):
        self.project.when(title, lambda: self.project.handlers.reply(BACKUP["run"]))

    def run(self, entry=(), data=(), **settings):
        """Return the verdict, followed by the ids of the failures and warnings."""
        project = self.project
        defaults = {"databases": [{"service": "db", **dict(entry)}], "seed": [ADD_ORDER], "change": [ADD_ORDER]}
        steps = {"backup": [BACKUP], "restore": [RESTORE], "disasters": ["volumes-lost"]}
        project.write_stack(self.services)
        project.write_drill(steps | {"data": defaults | dict(data)} | settings)
        loaded = read_drill(project.directory / "drill.yaml")
        request = DrillRequest(loaded, {"app": read_compose(project.directory / "compose.yaml", {})})
        self.private_names = request.private_names
        self.outcome = run_drill(
            request, loaded.spec.disaster_names[0], project.cluster, project.cluster.client_machine
        )
        assert not project.world.unknown_commands
        assert b"confidential" not in TypeAdapter(DrillOutcome).dump_json(self.outcome)
        self.coverage = self.outcome.coverage[0].status if self.outcome.coverage else None
        self.not_checked = "\n".join(each.describe() for each in self.outcome.not_checked)
        return [self.outcome.verdict, *dict.fromkeys(each.id for each in self.outcome.reasons)]
