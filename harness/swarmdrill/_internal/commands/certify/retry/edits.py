"""Find what the user has edited since an attempt, and so which kind of retry can test it."""

import hashlib
import re
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path

from swarmdrill._internal.execution import servers
from swarmdrill._internal.execution.steps import PROCEDURE_DIRECTORY
from swarmdrill._internal.pipeline.context import DrillRequest
from swarmdrill._internal.request.drill_file import Step
from swarmdrill._internal.request.stacks.shares import plan_shares

_LAB_KEYS = ("lab", "client", "servers")
# Nothing before the restore of one trial depends on these.
_RESTORE_KEYS = ("restore", "verify_starts_on", "carry", "name", "disasters", "faults", "trials")
# Only a shell can tell which files such a command uses.
_SHELL_SYNTAX = re.compile(r"[\n;&|#`(]")
_S3_KEYS = ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY")


class Inputs:
    """A request, and the versions that its files have now. `image_ids` are those of the images from this host."""

    def __init__(self, request: DrillRequest, image_ids: Mapping[str, str]) -> None:
        self.request = request
        loaded, self._drill = request.drill, request.drill.spec
        self.carried_files = {  # by their paths below /opt/procedure
            name: carried.path
            for name, carried in loaded.carried.items()
            if not carried.stays_link and carried.path.is_file()
        }
        self._carried = {name: _version(file) for name, file in self.carried_files.items()}
        self.images = {**image_ids, **{str(each): str(each.stat().st_ctime_ns) for each in loaded.image_archives}}
        stack_paths = [path for stack in request.stacks.values() for path in stack.referenced_files()]
        stack_paths += loaded.private_files()
        stack_paths += [loaded.resolve_path(each) for each in self._drill.external.binds if each.startswith(".")]
        self._stack_files = {str(file): _version(file) for path in stack_paths for file in _list_files(path)}
        self._lab: dict[str, object] = {key: getattr(self._drill, key) for key in _LAB_KEYS}
        self._lab["lab.shares"] = plan_shares(self._drill, request.stacks).shares  # a stack's volumes can add one
        if daemon_json := self._drill.lab.daemon_json:
            self._lab[daemon_json] = _version(loaded.resolve_path(daemon_json))
        if self._drill.servers.s3:
            self._lab |= {key: servers.step_variables(self._drill)[key] for key in _S3_KEYS}

    def list_lab_edits(self, earlier: Inputs) -> list[str]:
        """Name the edits that only a new lab can test."""
        return _changed_keys(earlier._lab, self._lab)

    def list_edited_carried_files(self, earlier: Inputs) -> list[str]:
        return _changed_keys(earlier._carried, self._carried)

    def list_edits_before_restore(self, earlier: Inputs) -> list[str]:
        """Name the edits that the deployment or the backup depends on."""
        keys = _changed_keys(dict(earlier._drill), dict(self._drill))
        return [
            *(each for each in keys if each not in _RESTORE_KEYS),
            *_changed_keys(earlier._stack_files, self._stack_files),
            *_changed_keys(earlier.images, self.images),
            *filter(self._is_needed_before_restore, self.list_edited_carried_files(earlier)),
        ]

    def _is_needed_before_restore(self, file: str) -> bool:
        """Whether the drill gives a carried file to a setup step, or to the backup and not to the restore."""
        drill, data = self._drill, self._drill.data
        if _is_named(file, (*drill.provision, *drill.prepare, *drill.deploy, *data.seed, *data.change, *data.traffic)):
            return True
        return _is_named(file, drill.backup) and not _is_named(file, drill.all_restore_steps)


def _is_named(file: str, steps: Iterable[Step]) -> bool:
    """Return whether a step has the file as its input, or as a word of a single command."""
    for step in steps:
        words = [] if _SHELL_SYNTAX.search(step.run.strip()) else step.run.split()
        for path in filter(None, [*words, step.stdin_file]):
            if Path(PROCEDURE_DIRECTORY, path) == Path(PROCEDURE_DIRECTORY, file):
                return True
    return False


def _changed_keys(old: Mapping[str, object], new: Mapping[str, object]) -> list[str]:
    return sorted(key for key in {*old, *new} if old.get(key) != new.get(key))


def _list_files(path: Path) -> Iterator[Path]:
    return filter(Path.is_file, path.rglob("*") if path.is_dir() else [path])


def _version(file: Path) -> tuple[str, int]:
    with file.open("rb") as stream:
        return hashlib.file_digest(stream, "sha256").hexdigest(), file.stat().st_mode
