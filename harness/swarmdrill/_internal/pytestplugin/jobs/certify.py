"""Run the disasters of `swarmdrill certify`, each as a test with its own lab, so that several can run in parallel."""

import json
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any

import allure
import pytest

from swarmdrill._internal.base.errors import ClaimRefuted, LabBroken, UsageProblem
from swarmdrill._internal.base.languages import current_language
from swarmdrill._internal.base.messages import message, quoted
from swarmdrill._internal.base.serialization import extract_messages
from swarmdrill._internal.base.settings import process_environment
from swarmdrill._internal.commands.certify.certificate.summary import answer_attempt
from swarmdrill._internal.commands.certify.certificate.timeline import render_timeline
from swarmdrill._internal.commands.certify.retry.attempts import Attempts
from swarmdrill._internal.commands.certify.run import run_drill
from swarmdrill._internal.judge.proof import error_for
from swarmdrill._internal.judge.reasons import DrillVerdict, Severity, causal_rank
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.pipeline.context import DrillRequest
from swarmdrill._internal.pipeline.execution import network
from swarmdrill._internal.pipeline.execution.early_preparation import prepare_during_boot
from swarmdrill._internal.pipeline.execution.provisioning import StackRefused
from swarmdrill._internal.pipeline.job import Job
from swarmdrill._internal.pipeline.monitoring import probes
from swarmdrill._internal.pipeline.outcome import (
    MESSAGE_KEYS_PROPERTY,
    OUTCOME_PROPERTY,
    STORED_OUTCOME,
    DrillOutcome,
    StoredPhase,
    StoredTimeline,
)
from swarmdrill._internal.pipeline.preflight import check_drill
from swarmdrill._internal.pipeline.request.drill_file import DisasterName, read_drill
from swarmdrill._internal.pipeline.request.python_procedure import load_python_procedure
from swarmdrill._internal.pipeline.step_needs import UnmetStepNeed
from swarmdrill._internal.procedures import loading
from swarmdrill._internal.pytestplugin.jobs.channel import job_of
from swarmdrill._internal.pytestplugin.lab_manager import LabManager
from swarmdrill._internal.pytestplugin.markers import scenario
from swarmdrill._internal.pytestplugin.options import AS_HOST_INI_KEY, DRILL_FILE_INI_KEY
from swarmdrill._internal.pytestplugin.record.timeline_sampler import SAMPLER, TimelineSampler
from swarmdrill._internal.pytestplugin.session import PAUSE_PROMPT, settings_of, worker_id
from swarmdrill._internal.reports.allure.layout import describe_with_chart
from swarmdrill._internal.reports.answer import Answer
from swarmdrill._internal.reports.transcript import transcript_name


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    disasters = _load_request(metafunc.config).disasters
    metafunc.parametrize("disaster", disasters, ids=[each.value for each in disasters])


def _load_request(config: pytest.Config) -> DrillRequest:
    """Return the command's request. A session that is started directly names its drill in ini options."""
    if job := job_of(config):
        request: DrillRequest = job.request
        return request
    drill = read_drill(Path(config.getini(DRILL_FILE_INI_KEY)))
    as_host = config.getini(AS_HOST_INI_KEY) == "yes"  # publish every port in host mode
    preflight = check_drill(drill, settings_of(config), process_environment(), host_mode_ports=as_host)
    preflight.raise_if_problems()
    return DrillRequest(drill, preflight.stacks, as_host, disasters=drill.drill.disaster_names)


@pytest.fixture(scope="module", autouse=True)
def _prepare_labs_during_boot(pytestconfig: pytest.Config, _swarmdrill_keeper: LabManager) -> None:
    _swarmdrill_keeper.during_boot = partial(prepare_during_boot, _load_request(pytestconfig))


def _timeline(sampler: TimelineSampler) -> StoredTimeline:
    sampler.sample_all()
    steps = [StoredPhase(each.what, each.began, each.ended) for each in sampler.timeline.steps]
    return StoredTimeline(sampler.start_event, sampler.timeline.samples, steps)


def _with_lab_notes(outcome: DrillOutcome, drill_request: DrillRequest, cluster: Cluster) -> DrillOutcome:
    """Return `outcome` with notes on blocked connections, and on probes that stand-in services could not answer."""
    try:
        blocked_notes = network.describe_blocked_connections(cluster.lab, drill_request.stacks)
    except LabBroken as problem:
        return replace(outcome, verdict=DrillVerdict.UNKNOWN, unknown_causes=(*outcome.unknown_causes, problem.message))
    unchecked_probes = probes.list_unchecked_probes(drill_request.drill.drill.probes, drill_request.stacks)
    return replace(
        outcome,
        remarks=(*outcome.remarks, *blocked_notes),
        not_checked=(*outcome.not_checked, *unchecked_probes),
        # Blocked connections may explain why the lab rejected the request.
        bad_request="\n".join([outcome.bad_request, *blocked_notes]) if outcome.bad_request else outcome.bad_request,
    )


@scenario(id="procedure", title=message("Restore after a disaster"), restarts=4)
def test_disaster(
    cluster: Cluster, disaster: DisasterName, pytestconfig: pytest.Config, request: pytest.FixtureRequest
) -> None:
    """Deploys the user's stack, runs the backup twice, causes the disaster, runs the restore and checks the result."""
    drill_request = _load_request(pytestconfig)
    cluster.lab.mark_not_reusable()  # a procedure can change anything on a machine
    assert cluster.client_machine is not None, "the lab was booted without a client"
    python_procedure = load_python_procedure(drill_request.drill, loading.load_procedure)
    drill_request = replace(drill_request, python_procedure=python_procedure, environment=process_environment())
    job = job_of(pytestconfig)  # None if pytest was started directly, not by `swarmdrill certify`
    if job:
        drill_request = replace(drill_request, private_names=job.private_names)
    attempts = Attempts(disaster, cluster, cluster.client_machine) if job and job.offer_retry else None
    try:
        if attempts:
            outcome = attempts.run(drill_request)
        else:
            settings = settings_of(pytestconfig)
            discards_lab = settings.keep == "never" and not settings.pause and not settings.reuse
            outcome = run_drill(drill_request, disaster, cluster, cluster.client_machine, discards_lab=discards_lab)
    except UsageProblem as problem:
        if isinstance(problem, StackRefused) and job:
            job.is_refused = True  # skips the remaining disasters
        outcome = DrillOutcome(disaster, DrillVerdict.UNKNOWN, unknown_causes=(str(problem),), bad_request=str(problem))
        outcome = replace(outcome, has_unmet_need=isinstance(problem, UnmetStepNeed))
    outcome = replace(
        _with_lab_notes(outcome, drill_request, cluster),
        timeline=_timeline(request.node.stash[SAMPLER]),
        transcript=transcript_name(worker_id(pytestconfig)),
    )
    if chart := render_timeline(outcome.reasons, outcome, current_language()):
        allure.dynamic.description_html(describe_with_chart(test_disaster.__doc__ or "", chart))
    if job:  # return the outcome to the command or, without one, in the test's properties
        job.results.append(outcome)
        if attempts:
            request.node.stash[PAUSE_PROMPT] = partial(_offer_retry, job, attempts, outcome)
    else:
        request.node.user_properties.append((OUTCOME_PROPERTY, STORED_OUTCOME.dump_json(outcome).decode()))
        request.node.user_properties.append((MESSAGE_KEYS_PROPERTY, json.dumps(extract_messages(outcome))))
    _raise_unless_restored(outcome, answer_attempt(drill_request.drill, outcome, len(cluster.managers)))


def _offer_retry(job: Job[Any, Any], attempts: Attempts, outcome: DrillOutcome) -> None:
    if job.offer_retry and not job.offer_retry(attempts, outcome, job.private_names):
        job.is_refused = True  # skips the remaining labs, which would test other files than the certificate names


def _raise_unless_restored(outcome: DrillOutcome, answer: Answer) -> None:
    """Fail the test with UsageProblem for a bad request, LabBroken for an unknown verdict, or else ClaimRefuted."""
    if outcome.bad_request:
        raise UsageProblem(quoted(outcome.bad_request))
    transcript = message("every command and its output: {files:,}", files=[outcome.transcript])
    details = "\n".join([*answer.format(language="en"), transcript])
    if outcome.verdict is DrillVerdict.UNKNOWN:
        error = error_for(outcome.unknown_causes, outcome.missing_proof)
        raise error(message("{remarks:;}", remarks=outcome.unknown_causes), details)
    if outcome.verdict is not DrillVerdict.RESTORES:
        failures = [each for each in outcome.reasons if each.severity is not Severity.WARNING]
        failures.sort(key=lambda each: causal_rank(each.id))  # causes before their consequences
        reasons = [message("{id}: {text}", id=each.id, text=each.text) for each in failures]
        raise ClaimRefuted(message("{verdict}: {reasons:;}", verdict=outcome.verdict.value, reasons=reasons), details)
