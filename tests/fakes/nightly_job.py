"""Run `verify --drill` on a small drill in the current directory, with a fake lab."""

import json
import re
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from fakes.real_backup_evidence import restored
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.cli import launcher
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.commands.verify.drill.run import RealBackupOutcome
from swarmdrill._internal.commands.verify.history.records import StoreSize, Unit
from swarmdrill._internal.lab.machines.containers.provider import Containers
from swarmdrill._internal.request.stacks.images import ImageSources, Source

_STACK = {
    "version": "3.8",
    "services": {"web": {"image": "nginx", "volumes": ["uploads:/uploads", "cache:/cache"], "secrets": ["api_key"]}},
    "volumes": {"uploads": {}, "cache": {}},
    "secrets": {"api_key": {"external": True}},
}


def write_drill(file: str = "drill.yaml", data: dict[str, Any] | None = None, **keys: Any) -> None:
    drill = {
        "version": 2,
        "name": "shop",
        "stack": "compose.yaml",
        "lab": {"managers": 1},
        "external": {"secrets": ["api_key"]},
        "keep": ["/backup"],
        "data": {"volumes": ["uploads"], "exclude": ["cache"], "backup_files": {"uploads": "uploads.tgz"}}
        | (data or {}),
        "backup": [{"run": "./backup"}],
        "restore": [{"run": "./restore"}],
        "judge": {"ids": "any"},
        "verify_starts_on": "bare-nodes",
    }
    Path(file).write_text(json.dumps(drill | keys), encoding="utf-8")


def read_verdicts(*options: str) -> tuple[int, dict[str, str]]:
    """Return the exit status of `certificates`, and each drill's verdict in its metrics."""
    status = main(["certificates", "--metrics=chain.prom", *options])
    metrics = Path("chain.prom").read_text(encoding="utf-8")
    return status, dict(re.findall(r'verification_verdict{drill="(\w+)".*verdict="(\w+)"} 1', metrics))


class NightlyJob:
    """A project in `directory`. Its lab reports `evidence`, and opens every file but the one named `unopened`."""

    def __init__(self, directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
        self.evidence = restored()
        self.unopened = ""
        self.files = 5
        self.restores = 0
        monkeypatch.chdir(directory)
        Path("pytest.toml").write_text("[pytest]\n", encoding="utf-8")
        Path("compose.yaml").write_text(json.dumps(_STACK), encoding="utf-8")
        write_drill()
        monkeypatch.setenv("SWARMDRILL_STATE_DIR", str(directory / "state"))
        monkeypatch.setattr(Containers, "require", lambda _: None)
        monkeypatch.setattr(Containers, "storage_directories", lambda _: [directory])
        monkeypatch.setattr(ImageSources, "source_of", lambda *_: Source.ARCHIVE)
        monkeypatch.setattr("shutil.disk_usage", lambda _: SimpleNamespace(free=10**11))
        monkeypatch.setattr(launcher, "run_job", self._restore)

    def run(self, *options: str, drill: str = "drill.yaml", backup: str = "copy") -> int:
        archive = Path(backup, "manager1/uploads.tgz")
        if not archive.exists():
            archive.parent.mkdir(parents=True, exist_ok=True)
            archive.write_text("data", encoding="utf-8")
        try:
            return main(["verify", f"--drill={drill}", "--metrics=verify.prom", backup, *options])
        except SystemExit as refusal:
            return int(refusal.code or 0)

    def _restore(self, job: Any, *_: object) -> ExitStatus:
        self.restores += 1
        sizes = [StoreSize("app_uploads", Unit.FILES, self.files), StoreSize("app_uploads", Unit.BYTES, 700)]
        unopened = frozenset(file.path for file in job.request.watched_files if file.name == self.unopened)
        job.results.append(RealBackupOutcome(self.evidence, restore_seconds=3, sizes=sizes, unopened_files=unopened))
        return ExitStatus.GOOD
