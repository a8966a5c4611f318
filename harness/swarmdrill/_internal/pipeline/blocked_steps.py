"""Recognise, from the firewall's log, a step that failed because the lab is isolated."""

import re
from collections.abc import Sequence
from contextlib import suppress

from swarmdrill._internal.base.documents.yaml_lines import format_list
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.execution import network
from swarmdrill._internal.execution.roles import MachineRoles
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.lab.machines.isolation import BlockedAttempt
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.shell.calls import StepCode
from swarmdrill._internal.request.shell.needs import is_notification

_NETWORK_ERROR = re.compile(
    r"(?i)resolv|resolution|lookup|connect|unreachable|no route|dial tcp|not known|unknown (\w+ )*host|getaddrinfo"
    r"|ENOTFOUND|EAI_AGAIN|gaierror|urlopen|translate host|\b(up|down)load|unable to open (config|repo)"
)
_WEB_CLIENT_ERROR = re.compile(r"(curl|wget): ")
_WEB_CLIENT_STATUSES = (4, 6, 7, 28)  # wget's and curl's for a server that cannot be reached
_SLACK_SECONDS = 2  # the log has at most one entry a second for each destination
_SSH_ERROR = re.compile(r"\bssh: ")
_REGISTRY_URL = re.compile(r"https?://([\w.:-]+)/v[12]/")
_S3_WORD = re.compile(r"(?i)\bs3\b|amazonaws|minio|endpoint URL")
_DOCKER_HUB = re.compile(r"(.+\.)?docker\.(io|com)")


def is_failed_notification(run: StepRun, error: str, code: StepCode) -> bool:
    """Return whether `error` is that of a ping, which the step seems to have ignored."""
    calls = [call for call in code.calls if call.program in ("curl", "wget")]
    is_ping = _WEB_CLIENT_ERROR.match(error) and calls and all(map(is_notification, calls))
    ended_there = run.result.exit_code in _WEB_CLIENT_STATUSES and error in run.result.error_lines[-1:]
    return bool(is_ping) and not ended_there


def describe_blocked_step(
    run: StepRun, error: str, code: StepCode, runs: Sequence[StepRun], declared: DeclaredData, roles: MachineRoles
) -> Message:
    """Return the blocked destination that caused `error`, and the line that provides it; empty if there is none.

    `error` is empty if the step printed none. `runs` are all steps that have run.
    """
    if error and not _NETWORK_ERROR.search(error):
        return NO_MESSAGE
    attempts: list[BlockedAttempt] = []
    with suppress(LabBroken):  # the end of every drill reports a firewall that has failed
        attempts = [attempt for attempt in network.read_blocked(roles.cluster.lab) if _is_during(attempt, run)]
    causes = [attempt for attempt in attempts if _is_named(attempt, error, roles)]
    if not causes and not run.succeeded and not _may_be_notification(run, error, code):
        addresses = {machine.address for machine in roles.all_machines if machine.name == run.machine}
        for attempt in attempts:
            is_from_service = not all(_is_in_a_step(moment, runs) for moment in attempt.times)
            if attempt.source in addresses and not is_from_service and not network.is_routine(attempt, declared.stacks):
                causes.append(attempt)
    if declared.drill.spec.strict:  # the lab then gives no image back, and a pull is no way to restore one
        causes = [attempt for attempt in causes if not network.is_routine(attempt, declared.stacks)]
    servers = [attempt for attempt in causes if _describe_server(attempt, error, code)]
    causes = servers if servers or run.succeeded else causes  # a script may well ignore that a message was not sent
    if not causes:
        return NO_MESSAGE
    return message(
        "The {phase} step `{line}` tried to reach {target}, which the lab's firewall blocked. {advice}",
        phase=run.phase,
        line=run.title,
        target=causes[0].target,
        advice=network.advise_on_blocked(causes[:1], declared.stacks, _advise(causes[0], error, code)),
    )


def _is_during(attempt: BlockedAttempt, run: StepRun) -> bool:
    """The log stops repeating a destination that is tried very often, so that one may have been tried at any time."""
    return attempt.is_frequent or any(_is_in_a_step(moment, [run]) for moment in attempt.times)


def _is_in_a_step(moment: float, runs: Sequence[StepRun]) -> bool:
    return any(run.started_at - _SLACK_SECONDS <= moment <= run.ended_at + _SLACK_SECONDS for run in runs)


def _is_named(attempt: BlockedAttempt, error: str, roles: MachineRoles) -> bool:
    host = attempt.target.partition(":")[0]
    if not re.search(rf"(?i)(?<![\w.-]){re.escape(host)}(?![\w-]|\.\w)", error):
        return False
    if "." in host:
        return not host.startswith("tasks.") and not _is_lab_machine(host, roles)
    # Docker passes on the lookup of a service that is down, so a bare name counts only as an SSH server's.
    return bool(_SSH_ERROR.search(error)) and not _is_lab_machine(host, roles)


def _is_lab_machine(host: str, roles: MachineRoles) -> bool:
    """Return whether it is a machine of the lab, also one that the disaster has destroyed."""
    names = {machine.name for machine in roles.all_machines} | set(roles.lost_names)
    return roles.client.host_names.lab_name(host) in names


def _may_be_notification(run: StepRun, error: str, code: StepCode) -> bool:
    """Return whether a step that names no destination may have failed by itself, and only then reported that."""
    pings = any(call.program in ("curl", "wget") and is_notification(call) for call in code.calls)
    return pings and not error and run.result.exit_code not in _WEB_CLIENT_STATUSES


def _advise(attempt: BlockedAttempt, error: str, code: StepCode) -> Message:
    if _DOCKER_HUB.fullmatch(attempt.target):
        return message("A lab cannot pull from there. List the image under `images`, and let the pull fail.")
    server = _describe_server(attempt, error, code)
    if server and attempt.protocol == "dns":  # a lab server needs a name
        return message("To start a server of that name in the lab, add `{line}`.", line=f"servers: {{{server}}}")
    return message(
        "If that is a test server, add `{line}`. Otherwise give the step another address, such as a lab server's.",
        line=f"lab: {{allow: {format_list([attempt.target])}}}",
    )


def _describe_server(attempt: BlockedAttempt, error: str, code: StepCode) -> str:
    """Return the entry of `servers` that can stand for the destination; empty if it seems to be of another kind."""
    host, _, port = attempt.target.partition(":")
    if registry := _REGISTRY_URL.search(error) if re.match('Error response from daemon|(Get|Head) "', error) else None:
        return f"registry: {{host: '{registry[1]}'}}"
    is_ssh_address = re.search(rf"{re.escape(host)}:(?![\d/]/|\d)|@{re.escape(host)}", code.text)
    if _SSH_ERROR.search(error) or port == "22" or (is_ssh_address and not error):
        return _describe_ssh_server(host, code)
    is_s3_address = re.search(rf"(?i)(s3:|endpoint\S*[ =]\W?)(https?://)?{re.escape(host)}", code.text)
    if is_s3_address or _S3_WORD.search(f"{host} {error}"):
        return _describe_s3_server(host, error, code)
    return ""


def _describe_ssh_server(host: str, code: StepCode) -> str:
    user = re.search(rf"(?<![\w$])([a-z_][\w-]*)@{re.escape(host)}", code.text)
    directory = re.search(rf"{re.escape(host)}:(/[\w/-]+)(?=/|[\s\"']|$)", code.text)
    account = f"user: {user[1]}, " if user else ""
    return f"sftp: {{host: {host}, {account}directories: [{directory[1].rstrip('/') if directory else '/DIRECTORY'}]}}"


def _describe_s3_server(host: str, error: str, code: StepCode) -> str:
    if with_bucket := re.fullmatch(r"(.+?)\.(s3[.-].*amazonaws\.com)", host):
        return f"s3: {{endpoint: 'https://{with_bucket[2]}', buckets: [{with_bucket[1]}]}}"
    url = re.search(rf"(https?://{re.escape(host)}(?::\d+)?)(?:/([a-z0-9.-]+))?", f"{error} {code.text}")
    named = re.search(r"s3://([a-z0-9.-]+)", code.text)
    bucket = (url and url[2]) or (named and named[1]) or "BUCKET"
    return f"s3: {{endpoint: '{url[1] if url else f'https://{host}'}', buckets: [{bucket}]}}"
