"""`read_manifest` lists the size, digest and mode of each file in a directory. Its shell commands run locally here."""

import hashlib
import shlex
import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from swarmdrill._internal.backup.manifest import File
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import quoted
from swarmdrill._internal.lab.machines.build.rootfs import NODES_DIRECTORY
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.lab.swarm.files import read_manifest
from swarmdrill._internal.lab.swarm.shell import CommandFailed

CERTIFICATE = "certificates/swarm-node.crt"
DIGEST_FILES_COMMAND = shlex.join([sys.executable, "-IS", str(NODES_DIRECTORY / "common/usr/local/sbin/digest-files")])
# The digest of a file containing "content": the offset of its only block, the block, and the file's size.
CONTENT_DIGEST = hashlib.blake2b((0).to_bytes(8, "big") + b"content" + len(b"content").to_bytes(8, "big")).hexdigest()
BLOCK_BYTES = 1 << 16


@dataclass
class LocalMachine:
    """A fake lab machine that runs commands locally, and applies `output_replacements` (old: new) to their output."""

    output_replacements: dict[str, str] = field(default_factory=dict)
    name: str = "manager1"

    def run(self, command: str, *, why: str = "") -> CommandResult:
        command = command.replace("digest-files", DIGEST_FILES_COMMAND)
        process = subprocess.run(["sh", "-c", command], capture_output=True, text=True)
        if process.returncode:
            raise CommandFailed(quoted(process.stderr))
        output = process.stdout
        for old, new in self.output_replacements.items():
            assert old in output
            output = output.replace(old, new)
        return CommandResult(exit_status=0, stdout=output, stderr=process.stderr, duration=0.0)


class TestReadManifest:
    def write_files(self, directory: Path, **contents: str) -> Path:
        for name, content in contents.items():
            path = directory / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(content)
            path.chmod(0o640)
        return directory

    @pytest.mark.parametrize(
        "name",
        [
            "plain",
            "deep/er/file",
            "with blank",
            " leading",
            "two  ./spaces",
            "tab\there",
            "\ttab",
            "a'b\"c$d*",
            "-n",
            "back\\slash",
            "ü",
        ],
    )
    def test_unusual_file_names_are_read(self, tmp_path: Path, name: str) -> None:
        self.write_files(tmp_path, **{name: "content", "other": ""})
        manifest = read_manifest(LocalMachine(), str(tmp_path))
        assert manifest[name] == File(size=7, digest=CONTENT_DIGEST, mode="640")
        assert manifest.keys() == {name, "other"}

    def test_name_with_a_newline_is_rejected(self, tmp_path: Path) -> None:
        """This is an accepted limit, since Docker creates no such files."""
        self.write_files(tmp_path, **{"new\nline": "content"})
        with pytest.raises((LabBroken, ValueError)):
            read_manifest(LocalMachine(), str(tmp_path))

    def test_empty_directory_has_an_empty_manifest(self, tmp_path: Path) -> None:
        assert read_manifest(LocalMachine(), str(tmp_path)) == {}

    def test_missing_directory_raises(self, tmp_path: Path) -> None:
        with pytest.raises(CommandFailed):
            read_manifest(LocalMachine(), str(tmp_path / "absent"))

    def test_a_copy_has_the_manifest_of_the_original(self, tmp_path: Path) -> None:
        original = self.write_files(tmp_path / "swarm", **{"raft/wal/0.wal": "log", CERTIFICATE: "c"})
        subprocess.run(["cp", "-r", original, tmp_path / "copy"], check=True)
        original_manifest = read_manifest(LocalMachine(), str(original))
        assert read_manifest(LocalMachine(), str(tmp_path / "copy")) == original_manifest
        (tmp_path / "copy" / "raft" / "wal" / "0.wal").write_text("Log")
        assert read_manifest(LocalMachine(), str(tmp_path / "copy")) != original_manifest

    def test_file_that_vanishes_during_the_read_raises(self, tmp_path: Path) -> None:
        """The file is in the list of sizes, but its line is missing from the digests that are read afterwards."""
        self.write_files(tmp_path, gone="content", stays="x")
        with pytest.raises(LabBroken, match=r"manager1: .*/gone vanished"):
            read_manifest(LocalMachine({f"{CONTENT_DIGEST}  ./gone\n": ""}), str(tmp_path))

    def test_file_that_appears_during_the_read_raises(self, tmp_path: Path) -> None:
        """The file has a digest, but its line is missing from the earlier list of sizes."""
        self.write_files(tmp_path, new="content", stays="x")
        with pytest.raises(LabBroken, match=r"manager1: .*/new appeared"):
            read_manifest(LocalMachine({"new\t7\t640\n": ""}), str(tmp_path))

    def test_every_change_among_zeros_changes_the_digest(self, tmp_path: Path) -> None:
        """The digest skips blocks of zeros, yet the position of a byte and the length of a file must count."""
        size = 3 * BLOCK_BYTES + 1
        offsets = (0, BLOCK_BYTES - 1, BLOCK_BYTES, 2 * BLOCK_BYTES, 3 * BLOCK_BYTES)
        one_nonzero_byte = [bytes(offset) + b"x" + bytes(size - offset - 1) for offset in offsets]
        only_zeros = [bytes(length) for length in (0, 1, BLOCK_BYTES, 2 * BLOCK_BYTES, size)]
        contents = [*one_nonzero_byte, *only_zeros]
        for number, content in enumerate(contents):
            (tmp_path / str(number)).write_bytes(content)
        assert len({file.digest for file in read_manifest(LocalMachine(), str(tmp_path)).values()}) == len(contents)
