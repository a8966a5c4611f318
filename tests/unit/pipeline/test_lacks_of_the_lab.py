"""A program, a destination or a login that the lab lacks is told from the procedure's own failure."""

from pathlib import PurePosixPath
from types import SimpleNamespace

import pytest
import yaml

from swarmdrill._internal.base.messages import NO_MESSAGE, message
from swarmdrill._internal.commands.verify.drill.privacy import Concealer
from swarmdrill._internal.commands.verify.drill.step_needs import require_restore_needs_met
from swarmdrill._internal.execution import network, program_inventory
from swarmdrill._internal.execution.error_lines import find_error_lines
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.execution.server_refusals import ServerRefusal
from swarmdrill._internal.execution.steps import CommandExit, StepRun
from swarmdrill._internal.lab.machines.isolation import BlockedAttempt
from swarmdrill._internal.lab.swarm.host_names import SAME_NAMES
from swarmdrill._internal.pipeline import missing_programs, step_needs
from swarmdrill._internal.pipeline.step_needs import UnmetStepNeed, require_step_needs_met
from swarmdrill._internal.request.compose_file import read_compose
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.drill_file import Step, read_drill

BEGAN, ENDED = 100, 110
NO_VAULT = "ssh: Could not resolve hostname vault.test: Temporary failure in name resolution"
NO_PING = "curl: (6) Could not resolve host: ping.test"
NO_FILE = "tar: a.tar: Cannot open: No such file or directory"


class Lab:
    """The evidence of a lab with one node: its machines' programs, and the logs of its firewall and servers."""

    def __init__(self, directory, monkeypatch):
        self.programs, self.blocked, self.refusals = {"manager1": set(), "client": set()}, [], []
        node, client = (SimpleNamespace(name=name, address=name, host_names=SAME_NAMES) for name in self.programs)
        cluster = SimpleNamespace(machines=[node], lab=SimpleNamespace(directory=directory))
        cluster.on_each = lambda function, machines: [*map(function, machines)]
        self.roles = MachineRoles(cluster, client)
        for module in (program_inventory, missing_programs):
            monkeypatch.setattr(module, "list_programs", lambda on: set(map(PurePosixPath, self.programs[on.name])))
        monkeypatch.setattr(network, "read_blocked", lambda _: self.blocked)
        monkeypatch.setattr(step_needs, "read_server_refusals", lambda *_: self.refusals)
        drill = {"version": 2, "stack": "stack.yml", "backup": [{"run": "true"}], "restore": [{"run": "true"}]}
        (directory / "drill.yaml").write_text(yaml.safe_dump(drill))
        (directory / "stack.yml").write_text("services: {db: {image: nginx}}")
        stacks = {"app": read_compose(directory / "stack.yml", {})}
        self.declared = DeclaredData(read_drill(directory / "drill.yaml"), stacks)

    def block(self, target, *times):
        self.blocked.append(BlockedAttempt("manager1", "tcp" if ":" in target else "dns", target, times or [BEGAN]))

    def find_lack(self, *runs):
        try:
            require_step_needs_met(runs, self.declared, self.roles, has_drill_failed=True)
        except UnmetStepNeed as need:
            return str(need)
        return ""


@pytest.fixture
def lab(tmp_path, monkeypatch):
    return Lab(tmp_path, monkeypatch)


def ran(command, output, status=1, on="manager1", service=""):
    result = CommandExit(status, NO_MESSAGE, output, error_lines=find_error_lines(output))
    return StepRun("restore", on, Step(run=command), result, BEGAN, ENDED, service)


@pytest.mark.parametrize(
    ("run", "line"),
    [
        (ran("make x", "/bin/bash: line 1: make: command not found", 127), "lab: {packages: [make]}"),
        (ran("make x", "/bin/bash: line 1: make: command not found", 127, "client"), "client: {packages: [make]}"),
        (ran("ssh manager1 aws", "bash: line 1: aws: command not found", 127, "client"), "lab: {packages: [awscli]}"),
        (ran("./a.sh", "./a.sh: 3: pg_dump: not found", 0), "[postgresql-client]"),
        (ran("sudo borg", "sudo: borg: command not found"), "[borgbackup]"),
        (ran("./a.rb", "/usr/bin/env: ‘ruby’: No such file or directory", 127), "[ruby]"),  # noqa: RUF001
        (ran("tar xf a", "tar (child): xz: Cannot exec: No such file or directory", 2), "[xz-utils]"),
        (ran("x", "./a.sh: line 2: /usr/local/bin/restic: No such file or directory"), "ln -s /usr/bin/restic"),
        (ran("which restic || die; restic", "restic is not installed"), "[restic]"),
        (ran("restic backup 2> log", "", 127), "[restic]"),
        (ran("./a.py", "FileNotFoundError: [Errno 2] No such file or directory: 'rclone'"), "[rclone]"),
        (ran("docker compose config", "docker: 'compose' is not a docker command."), "[docker-compose]"),
        (ran("docker compose -f a config", "unknown shorthand flag: 'f' in -f", 125), "[docker-compose]"),
        (ran("homemade", "/bin/bash: line 1: homemade: command not found", 127), "install -D homemade"),
    ],
)
def test_program_that_was_never_there(lab, run, line):
    assert line in lab.find_lack(run)


@pytest.mark.parametrize(
    "run",
    [
        ran("docker exec db sh -c 'pigz a'", "sh: 1: pigz: not found", 127),
        ran("docker exec db /job.sh", "/job.sh: line 1: pigz: command not found", 127),
        ran("pigz a", "sh: 1: pigz: not found", 127, service="app_db"),
        ran("apt-get remove docker.io; docker ps", "/bin/bash: line 1: docker: command not found", 127),
        ran("tar xf a.tar; xz", f"{NO_FILE}\n/bin/bash: line 1: xz: command not found", 127),
        ran("mail root; true", "/bin/bash: line 1: mail: command not found", 0),
        ran("restic restore", "Fatal: /srv/restic/config not found"),
        ran("cat /srv/bin.tar", "/bin/bash: line 1: /srv/bin.tar: No such file or directory"),
    ],
)
def test_other_missing_things_count_against_the_procedure(lab, run):
    assert lab.find_lack(run) == ""


def test_interpreter_that_was_never_there(lab, tmp_path, monkeypatch):
    (tmp_path / "job").write_text("#!/usr/bin/ruby\n")
    monkeypatch.setattr(step_needs, "list_carried_files", lambda _: [tmp_path / "job"])
    run = ran("./job", "/bin/bash: line 1: ./job: cannot execute: required file not found", 127)
    assert "lab: {packages: [ruby]}" in lab.find_lack(run)


def test_program_that_the_disaster_destroyed_or_that_is_there(lab):
    run = ran("restic restore", "./a.sh: line 1: restic: command not found", 127)
    assert lab.find_lack(run)
    lab.programs["manager1"] = {"/usr/bin/restic"}
    assert lab.find_lack(run) == ""
    lab.programs["manager1"] = {"/opt/tools/bin/restic"}
    program_inventory.record_programs(lab.roles)
    lab.programs["manager1"] = set()
    assert lab.find_lack(run) == ""


@pytest.mark.parametrize(
    ("run", "target", "line"),
    [
        (ran("scp a ops@vault.test:/srv/b/", NO_VAULT), "vault.test", "user: ops, directories: [/srv/b]"),
        (ran("scp a vault.test:/srv/b", NO_VAULT, 0), "vault.test", "sftp: {host: vault.test"),
        (ran("scp a vault.test:/srv/b 2> log", ""), "vault.test", "sftp: {host: vault.test"),
        (ran("scp a nas:", NO_VAULT.replace("vault.test", "nas")), "nas", "sftp: {host: nas"),
        (ran("scp a $NAS:", "ssh: connect to host 10.9.9.9 port 22: Connection refused"), "10.9.9.9:22", "allow"),
        (
            ran("aws s3 cp a s3://dumps", 'Could not connect to the endpoint URL: "https://store.test/dumps/a"'),
            "store.test",
            "s3: {endpoint: 'https://store.test', buckets: [dumps]}",
        ),
        (
            ran("docker push r.test/a", 'Get "https://r.test/v2/": dial tcp: lookup r.test: connection refused'),
            "r.test",
            "registry: {host: 'r.test'}",
        ),
        (ran("curl -f ping.test", NO_PING, 6), "ping.test", "lab: {allow: [ping.test]}"),
        (ran("curl -o a.tar ping.test; tar xf a.tar", f"{NO_PING}\n{NO_FILE}", 2), "ping.test", "allow"),
        (ran("curl ping.test; scp a vault.test:", f"{NO_PING}\n{NO_VAULT}"), "vault.test", "sftp"),
    ],
)
def test_blocked_step_needs_the_firewalls_evidence(lab, run, target, line):
    assert lab.find_lack(run) == ""
    lab.block(target, BEGAN - 60)
    assert lab.find_lack(run) == ""
    lab.blocked.clear()
    lab.block(target)
    assert line in lab.find_lack(run)


@pytest.mark.parametrize(
    ("run", "target"),
    [
        (ran("curl ping.test; tar xf a.tar", f"{NO_PING}\n{NO_FILE}", 2), "ping.test"),
        (ran("curl -fsS -o /dev/null ping.test", NO_PING, 0), "ping.test"),
        (ran("test -s a || { curl -s ping.test; exit 1; }", ""), "ping.test"),
        (ran("tar xf a.tar || scp log vault.test:", f"{NO_FILE}\n{NO_VAULT}"), "vault.test"),
        (ran("psql -h db", 'psql: error: could not translate host name "db"', service="app_db"), "db"),
        (ran("ssh manager1", NO_VAULT.replace("vault.test", "manager1")), "manager1"),
        (ran("docker stack deploy app; false", ""), "registry-1.docker.io"),
    ],
)
def test_unrelated_blocked_connection_excuses_nothing(lab, run, target):
    lab.block(target)
    assert lab.find_lack(run) == ""


def test_service_that_keeps_calling_out_excuses_nothing(lab):
    lab.block("telemetry.test", BEGAN - 60, BEGAN)
    assert lab.find_lack(ran("false", "")) == ""


def test_refused_login_but_not_a_file_that_was_never_uploaded(lab):
    denied = ran("scp vault.test:a .", "ops@vault.test: Permission denied (publickey).")
    assert lab.find_lack(denied) == ""
    lab.refusals = [ServerRefusal("sftp", BEGAN, "", message("There is no account."), message("Add it."))]
    assert lab.find_lack(denied).endswith("There is no account. Add it.")
    assert lab.find_lack(ran("scp vault.test:a .", "scp: a: No such file or directory")) == ""


@pytest.mark.parametrize(("command", "is_public"), [("homemade", True), (". /restored/settings", False)])
def test_real_backup_shows_only_what_the_drill_names(lab, command, is_public):
    run, concealer = ran(command, "./a.sh: line 1: homemade: command not found", 127), Concealer()
    with pytest.raises(UnmetStepNeed) as raised:
        require_restore_needs_met([run], lab.declared, lab.roles, concealer, has_failed=True)
    assert ("homemade" in concealer.conceal_text(raised.value.message)) is is_public
