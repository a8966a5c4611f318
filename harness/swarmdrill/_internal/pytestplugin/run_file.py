"""Store a session's results, with checkpoints so that a long session loses little if it is killed."""

import time
from collections.abc import Iterable, Sequence
from concurrent.futures import Future
from contextlib import ExitStack, suppress
from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest

import swarmdrill
from swarmdrill._internal.base import locations, redaction
from swarmdrill._internal.base.background import in_background
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.host import facts
from swarmdrill._internal.lab.machines import daemon_json, registry
from swarmdrill._internal.lab.machines.lab import default_lab
from swarmdrill._internal.lab.machines.provider import Provider
from swarmdrill._internal.pytestplugin.record import host_info
from swarmdrill._internal.pytestplugin.session import remote_workers_of, worker_count
from swarmdrill._internal.pytestplugin.xdist.hooks import selected_labels, shard_of
from swarmdrill._internal.reports.results.records import (
    CHECKPOINTS_DIR,
    ClientRecord,
    HostRecord,
    RunRecord,
    ScenarioRecord,
    StoredRun,
    new_run_id,
    write_run,
)
from swarmdrill._internal.reports.results.run_plan import ProfileRecord

CHECKPOINT_SECONDS = 300  # each write asks the host for its versions and images, which takes a second or two


class RunFile:
    """Writes the session's JSON file in the results directory. `is_saved` says whether the final one was written."""

    def __init__(self, config: pytest.Config, settings: Settings, profile: ProfileRecord | None) -> None:
        self._config, self._settings, self._profile = config, settings, profile
        self._started_at = datetime.now(UTC)
        self._id = new_run_id(self._started_at, settings.provider, settings.engine)
        self._load_average = facts.load_average()
        self._last_write = time.monotonic()
        self._checkpoint_path: Path | None = None
        self._has_saved_failure = False
        self._host_facts: Future[dict[str, Any]] | None = None
        self.is_saved = False
        self._daemon_json = ""
        with suppress(UsageProblem):  # the session's preflight check reports it
            self._daemon_json = daemon_json.load_daemon_config(settings).text

    def start_describing_host(self) -> None:
        """Collect the host's facts in the background. Call it after the last scenario, while its lab is removed."""
        running = ExitStack()
        self._config.add_cleanup(running.close)
        self._host_facts = running.enter_context(in_background(lambda: host_info.describe_lab_host(self._provider())))

    def checkpoint_is_due(self, records: Sequence[ScenarioRecord]) -> bool:
        """Whether the session's first failure is not stored yet, or nothing was stored for five minutes."""
        has_unsaved_failure = not self._has_saved_failure and _any_failed(records)
        return has_unsaved_failure or (bool(records) and time.monotonic() - self._last_write >= CHECKPOINT_SECONDS)

    def save_checkpoint(self, records: Sequence[ScenarioRecord]) -> str:
        """Store the finished scenarios, and return a line for the terminal with the path or the error."""
        self._last_write = time.monotonic()
        self._has_saved_failure = _any_failed(records)
        try:
            stored = StoredRun(self._describe_run(), tuple(records))
            # Use a separate directory, so that no checkpoint is mistaken for a complete run with redacted reports.
            self._checkpoint_path = _write_redacted(stored, self._settings.stored_runs / CHECKPOINTS_DIR)
        except OSError as problem:
            return message("cannot store the results: {problem}", problem=problem)
        return message("results so far: {checkpoint}", checkpoint=self._checkpoint_path)

    def build_stored_run(self, records: Iterable[ScenarioRecord]) -> StoredRun:
        session = self._config.pluginmanager.get_plugin("session")
        status = int(session.exitstatus) if isinstance(session, pytest.Session) else None
        return StoredRun(replace(self._describe_run(), pytest_status=status), tuple(records))

    def save_final(self, stored: StoredRun) -> str:
        """Store the complete run and delete its checkpoint. Return a line with the path or the error."""
        try:
            path = _write_redacted(stored, self._settings.stored_runs)
        except OSError as problem:
            return message("cannot store the results: {problem}", problem=problem)
        self.is_saved = True
        if self._checkpoint_path:
            with suppress(OSError):  # the directory stays if it has another session's checkpoint
                self._checkpoint_path.unlink()
                self._checkpoint_path.parent.rmdir()
        return message("results: {path}", path=path)

    def _describe_run(self) -> RunRecord:
        settings = self._settings
        remote = remote_workers_of(self._config)  # None unless labs run on other hosts
        remote_hosts = remote.places if remote else {}  # each host's description, by name
        # With several hosts, describe the first: they all have the same packages.
        host_facts = next(iter(remote_hosts.values()), None) or self._describe_host()
        return RunRecord(
            id=self._id,
            started=f"{self._started_at:%Y-%m-%dT%H:%M:%SZ}",
            seconds=round((datetime.now(UTC) - self._started_at).total_seconds(), 1),
            provider=settings.provider,
            engine=settings.engine,
            managers=settings.managers,
            workers=settings.workers,
            parallel=worker_count(self._config),
            repeat=settings.repeat,
            host=HostRecord(**host_facts["host"]),
            hosts={name: HostRecord(**each["host"]) for name, each in remote_hosts.items()},
            given_up=dict(remote.given_up) if remote else {},  # why hosts were dropped from the run
            swarmdrill=swarmdrill.__version__,
            **facts.read_source_tree(locations.PACKAGE_DIRECTORY),
            client=ClientRecord(**host_facts["client"]),
            docker_host=host_facts["docker_host"],
            versions=host_facts["versions"],
            nodes=host_facts["nodes"],
            load=self._load_average,
            shard=shard_of(self._config),
            command=self._config.getini("swarmdrill_command"),
            profile=self._profile,
            daemon_json=self._daemon_json,
            selected=selected_labels(self._config),
        )

    def _describe_host(self) -> dict[str, Any]:
        return self._host_facts.result() if self._host_facts else host_info.describe_lab_host(self._provider())

    def _provider(self) -> Provider:
        if self._settings.reuse:
            return registry.provider_for_run(default_lab(), self._settings)
        return registry.selected_provider(self._settings)


def _any_failed(records: Iterable[ScenarioRecord]) -> bool:
    return any(record.status == "failed" for record in records)


def _write_redacted(stored: StoredRun, directory: Path) -> Path:
    path = write_run(stored, directory)
    redaction.redact_file(path)
    return path
