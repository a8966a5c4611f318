"""Whole commands on a simulated swarm say what their verdict does not cover."""

from dataclasses import replace
from io import StringIO

import pytest

from fakes.simulator.commands.packages import Packages
from fakes.simulator.commands.probes import HttpProbes
from fakes.simulator.commands.project import WEB, WEB_PROBE, simulated_project
from fakes.simulator.files import ShellError
from fakes.simulator.state_directory import SWARM
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.cli import launcher
from swarmdrill._internal.commands.certify.run import run_drill
from swarmdrill._internal.judge.observation import TaskRun
from swarmdrill._internal.observe.tasks import TaskReader
from swarmdrill._internal.reports.transcript import TranscriptWriter

STOP, START = {"run": "systemctl stop docker.socket docker"}, {"run": "systemctl start docker"}
BACKUP = [STOP, {"run": f"rm -rf /root/state && cp -a {SWARM} /root/state"}, START]
RESTORE = [STOP, {"run": f"rm -rf {SWARM} && cp -a /root/state {SWARM}"}, START]
WORKER = {"image": "nginx:latest", "deploy": {"replicas": 1}}
CRASH = TaskRun("task", "1", "manager1", seconds=1)


@pytest.fixture
def project(fake_time, tmp_path):
    with simulated_project(fake_time, tmp_path, managers=1) as project:
        project.write_stack({"web": WEB, "worker": WORKER})
        project.write_drill({"backup": BACKUP, "restore": RESTORE})
        yield project


def certify(project):
    """Run the drill's disaster without a pytest session, and return the exit status."""

    def run_job(job, *_, **__):
        (disaster,) = job.request.disasters
        job.results.append(run_drill(job.request, disaster, project.cluster, project.cluster.client_machine))
        return ExitStatus.GOOD

    project.patch.setattr(launcher, "run_job", run_job)
    return project.run("certify")


def crash_worker(project, until_age=float("inf")):
    """Show app_worker as crashing until its simulated task has this age."""
    summarize = TaskReader.summarize_service

    def with_crashes(reader, spec, *args, **options):
        service = summarize(reader, spec, *args, **options)
        if spec["Name"] == "app_worker" and service.longest_run < until_age:
            return replace(service, running=(), crashed=(CRASH, CRASH), error="non-zero exit (1)")
        return service

    project.patch.setattr(TaskReader, "summarize_service", with_crashes)


@pytest.mark.parametrize("allowed", [[], ["web"]])
def test_certify_stops_at_a_crashing_service(project, capsys, allowed):
    project.write_drill({"backup": BACKUP, "restore": RESTORE, "judge": {"allow_failing": allowed}})
    crash_worker(project)
    assert certify(project) == 2
    assert "exit (1). Fix it, or write `allow_failing: [app_worker]`" in capsys.readouterr().err


def test_a_fault_drill_stops_at_a_crashing_service(project, capsys):
    crash_worker(project)
    assert project.run("certify", "--fault=killed") == 2
    assert "allow_failing: [app_worker]" in capsys.readouterr().err


def test_an_excuse_for_an_unknown_service_is_refused(project, capsys):
    project.write_drill({"backup": BACKUP, "restore": RESTORE, "judge": {"allow_failing": ["wroker"]}})
    assert project.run("certify", "--check") == 2
    assert "There is no service wroker" in capsys.readouterr().err


@pytest.mark.parametrize(("allowed", "status"), [([], 2), (["worker"], 0)])
def test_an_excuse_covers_a_task_that_can_never_start(project, allowed, status):
    project.write_drill({"backup": BACKUP, "restore": RESTORE, "judge": {"allow_failing": allowed}})
    project.world.daemons["manager1"].rejected_services["app_worker"] = "executable file not found in $PATH"
    assert certify(project) == status


@pytest.mark.parametrize(
    ("seconds", "allowed", "verdict"), [(40, [], "restores"), (9999, ["worker"], "restores (never ran: app_worker)")]
)
def test_certify_passes_with_a_late_or_excused_service(project, capsys, seconds, allowed, verdict):
    project.write_drill({"backup": BACKUP, "restore": RESTORE, "judge": {"allow_failing": allowed}})
    crash_worker(project, seconds)
    assert certify(project) == 0
    assert f"✓ a procedure: {verdict}" in capsys.readouterr().out.splitlines()


@pytest.mark.parametrize(
    ("options", "status", "text"),
    [((), 2, "non-zero exit (1)"), (("--allow-failing=worker",), 0, "GO, with assumptions")],
)
def test_upgrade_needs_an_excuse_for_a_crashing_service(project, capsys, options, status, text):
    Packages(project)
    HttpProbes(project.world)
    project.handlers.reply("docker volume ls .*")
    project.write_drill({"backup": BACKUP, "restore": RESTORE, "probes": [WEB_PROBE]})
    crash_worker(project)
    assert project.run("upgrade", "--from=26.1.5", "--to=28.5.2", "--drill=drill.yaml", *options) == status
    assert text in "".join(capsys.readouterr())


def test_pass_shows_a_guessed_role_and_an_error_of_the_restore(project, capsys):
    pinned = WORKER | {"deploy": {"replicas": 1, "placement": {"constraints": ["node.hostname==manager1"]}}}
    project.write_stack({"worker": pinned})
    lab = {"nodes": {"manager1": {}}}
    project.handlers.reply("echo ERROR: no role", "ERROR: no role\n")
    project.write_drill({"lab": lab, "backup": BACKUP, "restore": [*RESTORE, {"run": "echo ERROR: no role"}]})
    assert certify(project) == 0
    lines = capsys.readouterr().out.splitlines()
    assert "  Note  assumes that manager1 is a manager" in lines
    assert "  Warn  a restore step printed: ERROR: no role" in lines


def read_summary(capsys):
    return " ".join(capsys.readouterr().out.split())


@pytest.mark.parametrize(
    ("answer", "required", "is_named"),
    [(301, {}, True), (302, {"status": "baseline"}, True), (301, {"status": 301}, False), (200, {}, False)],
)
def test_a_probe_that_gets_only_a_redirect_is_named(project, capsys, answer, required, is_named):
    HttpProbes(project.world).status = answer
    project.write_drill({"backup": BACKUP, "restore": RESTORE, "probes": [WEB_PROBE | required]})
    assert certify(project) == 0
    assert ("has seen no page" in read_summary(capsys)) == is_named


def test_a_data_restore_that_leaves_the_stack_absent_is_told_so(project, capsys):
    project.handlers.reply("dump .*")
    steps = [{"run": "dump --label com.docker.swarm.service.name=app_web"}]
    project.write_drill({"backup": steps, "restore": steps, "disasters": ["stack-removed"]})
    assert certify(project) == 1
    assert "the restore does not deploy it" in read_summary(capsys)


def test_certify_gives_no_verdict_if_no_service_ran(project, capsys):
    project.write_stack({"worker": WORKER})
    crash_worker(project)
    assert certify(project) == 2
    assert "app_worker: non-zero exit (1)" in capsys.readouterr().err


def test_a_seed_in_a_service_without_a_shell_is_refused(project, capsys):
    project.write_drill({"backup": BACKUP, "restore": RESTORE, "data": {"seed": [{"service": "web", "run": "true"}]}})
    project.handlers.reply(r"docker exec \S+ sh -c : .*", 'exec: "sh": executable file not found in $PATH')
    assert certify(project) == 2
    assert "app_web has no sh" in capsys.readouterr().err


def test_control_characters_of_a_step_reach_no_report(project, capsys):
    def fail(_):
        raise ShellError("error: \x1b[31mdisk\x1b]0;title\x07 is\x00\x08\x9b full\r\n")

    project.handlers.add("load", fail)
    project.write_drill({"backup": BACKUP, "restore": [*RESTORE, {"run": "load"}]})
    transcript = StringIO()
    unsubscribe = trace.TRACE.subscribe(TranscriptWriter(StringIO(), transcript))
    try:
        certify(project)
    finally:
        unsubscribe()
    page = (project.directory / "reports/certificate.html").read_text()
    for text in (transcript.getvalue(), page, capsys.readouterr().out):
        assert "disk is full" in text
        assert not {*"\x00\x07\x08\r\x1b\x9b"} & {*text}
