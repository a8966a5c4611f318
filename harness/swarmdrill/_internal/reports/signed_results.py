"""Write and remove the signed result of `certify`, `upgrade` or `verify --drill` in a reports directory."""

import hashlib
import json
import os
from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path

from swarmdrill._internal.reports import evidence, owned_files, signature
from swarmdrill._internal.reports.shards.batch import JOBS_DIR

SIGNATURE_SUFFIX = ".dsse.json"
HISTORY_DIRECTORY = "certificates"
VERIFICATIONS_DIRECTORY = "verifications"
ARCHIVE_TIME_FORMAT = "%Y%m%dT%H%M%SZ"


@dataclass(frozen=True)
class ResultFiles:
    """The names of the files of one command's result, and the type of its signed statement."""

    predicate: str
    json_file: str
    other_files: tuple[str, ...] = ()
    history_directory: str = HISTORY_DIRECTORY  # of the chain, for results that are archived

    @property
    def envelope_file(self) -> str:
        return self.json_file.removesuffix(".json") + SIGNATURE_SUFFIX

    def remove(self, directory: Path) -> str:
        """Remove the previous result with its evidence, and those of a batch. Return its JSON's SHA-256, if any.

        Raises UsageProblem if a file with one of the names was not written by swarmdrill.
        """
        json_path = directory / self.json_file
        previous = json_path.read_bytes() if json_path.is_file() else b""
        for reports in (directory, *(directory / JOBS_DIR).glob("*/")):
            owned_files.remove_documents(reports, (self.json_file, self.envelope_file, *self.other_files))
            evidence.remove_unreferenced(reports)
        return hashlib.sha256(previous).hexdigest() if previous else ""


@dataclass(frozen=True)
class Documents:
    """A result's contents by file name. With `archived_at`, the history also gets a copy, named after that time."""

    files: ResultFiles
    contents: Mapping[str, bytes]
    archived_at: datetime | None = None
    links_to_transcripts: bool = False  # and to the Allure report, so they must outlast the next run
    unsigned_contents: Mapping[str, bytes] = field(default_factory=dict)  # not even their digests are signed

    def write_signed(self, directory: Path, key: Path) -> None:
        """Write the files, and one signature that covers `contents`. A full disk leaves none of them."""
        json_content = self.contents[self.files.json_file]
        private_key = signature.read_private_key(key)
        envelope = signature.sign_envelope(json.loads(json_content), self.contents, private_key, self.files.predicate)
        directory.mkdir(parents=True, exist_ok=True)
        if self.links_to_transcripts:
            evidence.copy_for_certificate(directory)
        contents: dict[Path, bytes] = {}
        if self.archived_at:
            history = directory / self.files.history_directory
            history.mkdir(exist_ok=True)
            name = f"{self.archived_at:{ARCHIVE_TIME_FORMAT}}-{hashlib.sha256(json_content).hexdigest()[:8]}"
            # The envelope comes first: it holds the result too, so the chain is whole even if the run is killed here.
            contents[history / f"{name}{SIGNATURE_SUFFIX}"] = envelope
            contents[history / f"{name}.json"] = json_content
        contents |= {directory / name: content for name, content in {**self.contents, **self.unsigned_contents}.items()}
        contents[directory / self.files.envelope_file] = envelope
        _write_all_or_none(contents)


def _write_all_or_none(contents: Mapping[Path, bytes]) -> None:
    """Give the files their names only when all of them are on the disk, which may be full."""
    temporaries = {path: path.with_name(f".{path.name}.tmp") for path in contents}
    try:
        for path, temporary in temporaries.items():
            with temporary.open("wb") as file:
                file.write(contents[path])
                file.flush()
                os.fsync(file.fileno())  # NFS reports a full disk only now
        for path, temporary in temporaries.items():
            temporary.replace(path)
    finally:
        for temporary in temporaries.values():
            temporary.unlink(missing_ok=True)
