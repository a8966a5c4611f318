"""With each detector and reading failing in turn, no flawed procedure becomes a plain pass.

A reading is a place in `PACKAGES` that sends a command to a node. A first run finds them, so new ones need no entry.
"""

import json
import sys
from itertools import count
from traceback import walk_stack

import pytest

from fakes.simulator.commands.database import FakeDatabase
from fakes.simulator.commands.project import DATABASE, USERS_QUERY, simulated_project
from fakes.simulator.commands.shares import Shares
from fakes.simulator.commands.volumes import VolumeFiles
from fakes.simulator.daemon import volume_path
from fakes.simulator.docker.client import Refused
from fakes.simulator.files import File, ShellError
from swarmdrill._internal.agent.protocol import CopyReport, Reading
from swarmdrill._internal.base.errors import LabBroken, SwarmdrillError
from swarmdrill._internal.commands.certify.run import run_drill
from swarmdrill._internal.data.databases import remote
from swarmdrill._internal.pipeline.context import DrillRequest
from swarmdrill._internal.request.compose_file import read_compose
from swarmdrill._internal.request.drill_file import read_drill

PACKAGES = tuple(f"swarmdrill._internal.{name}" for name in ("data", "pipeline.control"))
VOLUME, BACKUP = volume_path("app_data"), "/root/data"
SHARE = "/srv/share"
RESTORE = f"""spoil-backup
docker service scale app_db=0
rm -rf {VOLUME} && cp -a {BACKUP} {VOLUME}
docker service scale app_db=1
finish"""
PASS, NOTICED, STOPPED = "a plain pass", "noticed", "the drill could not continue"


def current_reading():
    """Return the outermost and the innermost function of `PACKAGES` that is running; empty if none is."""
    frames = (frame for frame, _ in walk_stack(sys._getframe()))
    names = [each.f_code.co_qualname for each in frames if each.f_globals["__name__"].startswith(PACKAGES)]
    return f"{names[-1]} > {names[0]}" if names else ""


def is_process_search(command):
    """Return whether exit status 1 is an answer of this command, and no failure."""
    return command.match[0].startswith(("pgrep ", "pidof "))


def list_no_other_files(command):
    request = json.loads(command.stdin)
    return None if request["wipe"] else "# ok\n" * len(request["paths"])


class Drill:
    """A good procedure for a volume's files, for a share, for a query or for a database."""

    directory, service = VOLUME, DATABASE

    def __init__(self, project, kind):
        self.project, self.files, self.readings = project, project.world.daemons["manager1"].files, {}
        self.volumes, self.database = VolumeFiles(project.world), None
        self.volumes.open_files = ["users"]
        self.settings = {
            "backup": [{"run": f"rm -rf {BACKUP} && cp -a {VOLUME} {BACKUP}"}],
            "restore": [{"run": RESTORE}],
        }
        project.handlers.reply("spoil-backup|finish")
        if kind == "database":
            self._add_database()
            project.handlers.add("volume-files", list_no_other_files)
            self.data = {"databases": ["db"], "seed": [{"run": "add-order"}]}
        elif kind == "unlisted database":
            self._add_database()
            seed = [{"run": f"add-order\necho alice > {VOLUME}/users"}]
            self.data = {"volumes": ["data"], "seed": seed}
        elif kind == "share":
            self._use_share()
        else:
            self.data = {"volumes": ["data"]} if kind == "files" else {"queries": [USERS_QUERY]}
            self.data["seed"] = [{"run": f"echo alice > {VOLUME}/users\necho picture > {VOLUME}/photo"}]

    def _use_share(self):
        self.shares, data = Shares(self.project), f"{SHARE}/data"
        self.files, self.directory = self.shares.files, data
        self.service = DATABASE | {"volumes": [{"type": "bind", "source": data, "target": "/data"}]}
        self.data = {"binds": [data], "seed": [{"run": "add-user"}]}
        self.project.handlers.perform("add-user", lambda _: self.files.write(f"{data}/users", File.of("alice")))
        self.settings = {
            "lab": {"shares": [SHARE]},
            "backup": [{"run": f"rm -rf {BACKUP} && cp -a {data} {BACKUP}", "on": "client"}],
            "restore": [
                {"run": "docker service scale app_db=0"},
                {"run": f"rm -rf {data} && cp -a {BACKUP} {data}", "on": "client"},
                {"run": "docker service scale app_db=1\nfinish"},
            ],
        }

    def _add_database(self):
        self.database, read = FakeDatabase(self.project), remote.read
        self.names_files = True  # even without a login

        def read_on_node(machine, request, rows_file):
            try:
                machine.shell.quietly("true")
            except LabBroken:
                return Reading(problem="unsupported", detail="the reader failed")
            reading = read(machine, request, rows_file)
            if reading.problem:
                return Reading(
                    reading.problem, "refused", directory="/data", files=reading.files if self.names_files else []
                )
            if "integrity" in reading.skipped:
                reading.corrupt = []
            return reading

        self.project.patch.setattr(remote, "read", read_on_node)

    def at(self, command, action):
        """Call `action` when the restore reaches this command."""
        self.project.handlers.add(command, lambda _: action() and None)

    def spoil_database(self, change):
        self.at("spoil-backup", lambda: self.database.edit_copy(f"{BACKUP}/database", change))

    def run(self, broken):
        def intercept(command):
            if reading := current_reading():
                self.readings[reading] = None
            if reading == broken and not is_process_search(command):
                raise (Refused if command.match[0].startswith("docker ") else ShellError)("input/output error")

        project = self.project
        project.handlers.add(".*", intercept)
        project.write_stack({"db": self.service})
        project.write_drill(self.settings | {"data": self.data, "disasters": ["volumes-lost"]})
        loaded = read_drill(project.directory / "drill.yaml")
        request = DrillRequest(loaded, {"app": read_compose(project.directory / "compose.yaml", {})})
        try:
            outcome = run_drill(request, *loaded.spec.disaster_names, project.cluster, project.cluster.client_machine)
        except SwarmdrillError:
            return STOPPED
        finally:
            assert not project.world.unknown_commands
        if any(each.startswith(STOPPED) for each in outcome.unknown_causes):
            return STOPPED
        return PASS if outcome.verdict == "restores" and not outcome.unproven else NOTICED


def copy_live(drill):
    drill.database.copy_report = CopyReport("tar", written=True)


def corrupt(drill):
    drill.at("finish", lambda: drill.database.reading.update(corrupt=["index a"]))


def use_other_files(drill):
    def start_afresh():
        drill.files.write(f"{drill.directory}/others", File.of("nobody"))
        drill.volumes.open_files = ["others"]

    drill.at("finish", start_afresh)


def refuse_login(drill, *, names_files):
    drill.database.reading["problem"], drill.names_files = "denied", names_files


def hide_open_files(drill, files):
    """Fail the reading of a share's tasks while they hold these files open."""

    def answer(command):
        is_hidden = json.loads(command.stdin).get("in_task") and drill.volumes.open_files == files
        return "# input/output error\n" if is_hidden else None

    drill.project.handlers.add("volume-files", answer)


FLAWS = {
    "files": {
        "other files in use": use_other_files,
        "missing file": lambda drill: drill.at("spoil-backup", lambda: drill.files.remove(f"{BACKUP}/photo")),
        "deleted after the start": lambda drill: drill.at("finish", lambda: drill.files.remove(f"{VOLUME}/photo")),
    },
    "query": {
        "other data": lambda drill: drill.at(
            "spoil-backup", lambda: drill.files.write(f"{BACKUP}/users", File.of("b"))
        ),
    },
    "database": {
        "missing row": lambda drill: drill.spoil_database(lambda content: content["tables"]["table orders"].pop()),
        "torn": lambda drill: drill.spoil_database(
            lambda content: [each.append(10**12) for each in content["writes"][1:]]
        ),
        "corrupt": corrupt,
        "live copy": copy_live,
    },
    "unlisted database": {"live copy": copy_live, "corrupt": corrupt},
    "share": {
        "other files in use": use_other_files,
        "local directory": lambda drill: drill.at("finish", lambda: drill.shares.mount_states.update(manager1="local")),
    },
}
# Only the control sees the first, and only the search and the watch see the second. The others run nightly.
SUBTLEST_FLAWS = {("files", "deleted after the start"), ("unlisted database", "live copy")}
# Here the command succeeds, and its reply says that the detector could not work.
REPORTED_FAILURES = {
    "gate": lambda drill: setattr(drill.project.world.daemons["manager1"], "supports_gate", False),
    "listing": lambda drill: drill.at("finish", lambda: setattr(drill.volumes, "error", "input/output error")),
}
REPORTED_DATABASE_FAILURES = {
    "watch": lambda drill: setattr(drill.database, "copy_report", CopyReport(skipped="no fanotify")),
    "writer": lambda drill: setattr(drill.database, "refusal", "no fanotify"),
    "integrity": lambda drill: drill.at("finish", lambda: drill.database.reading.update(skipped={"integrity": "busy"})),
    "integrity, always": lambda drill: drill.database.reading.update(skipped={"integrity": "no amcheck"}),
}
REPORTED_FAILURES_BY_KIND = {
    "database": REPORTED_DATABASE_FAILURES,
    "unlisted database": {
        **REPORTED_DATABASE_FAILURES,
        "login": lambda drill: refuse_login(drill, names_files=True),
        "login, with unknown files": lambda drill: refuse_login(drill, names_files=False),
    },
    "share": {
        "open files before": lambda drill: hide_open_files(drill, ["users"]),
        "open files afterwards": lambda drill: hide_open_files(drill, ["others"]),
    },
}


@pytest.fixture
def run(fake_time, tmp_path):
    """Return a function that runs a drill on a new lab, and returns its result and its readings."""
    numbers = count()

    def run(kind, *changes, broken=None):
        directory = tmp_path / str(next(numbers))
        directory.mkdir()
        with simulated_project(fake_time, directory) as project:
            drill = Drill(project, kind)
            for change in changes:
                change(drill)
            return drill.run(broken), [*drill.readings]

    return run


@pytest.mark.parametrize("kind", FLAWS)
def test_no_reported_failure_hides_a_flaw(run, kind):
    failures = REPORTED_FAILURES | REPORTED_FAILURES_BY_KIND.get(kind, {})
    assert run(kind)[0] == PASS
    pairs = [(flaw, failure) for flaw in FLAWS[kind] for failure in failures]
    assert [
        (flaw, failure) for flaw, failure in pairs if run(kind, FLAWS[kind][flaw], failures[failure])[0] == PASS
    ] == []


@pytest.mark.parametrize(
    ("kind", "name"),
    [
        pytest.param(kind, name, marks=() if (kind, name) in SUBTLEST_FLAWS else pytest.mark.nightly)
        for kind in FLAWS
        for name in FLAWS[kind]
    ],
)
def test_no_failed_reading_hides_a_flaw(run, kind, name):
    flaw = FLAWS[kind][name]
    result, readings = run(kind, flaw)
    assert result == NOTICED
    assert readings
    assert [each for each in readings if run(kind, flaw, broken=each)[0] == PASS] == []
