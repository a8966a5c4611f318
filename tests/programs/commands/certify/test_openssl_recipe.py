"""The recipe of docs/ci.md that verifies a certificate without swarmdrill, run as it stands.

OpenSSL is on every machine that was set up, because Vagrant depends on it through ca-certificates.
"""

import json
import re
import subprocess
from base64 import b64decode, b64encode
from pathlib import Path

import pytest

from fakes import ROOT
from fakes.drilled.certified import write_drill
from swarmdrill._internal.cli.certify.inputs import InputDigests
from swarmdrill._internal.commands.certify.certificate import files
from swarmdrill._internal.commands.certify.certificate.document import build_certificate
from swarmdrill._internal.reports import signature
from swarmdrill._internal.request.drill_file import read_drill

CONSOLE_BLOCKS = re.findall(r"^```console\n(.*?)^```", (ROOT / "docs/ci.md").read_text(encoding="utf-8"), re.M | re.S)
(RECIPE,) = (re.sub(r"^\$ ", "", block, flags=re.M) for block in CONSOLE_BLOCKS if "openssl pkeyutl" in block)


@pytest.fixture
def signed_dir(tmp_path: Path) -> Path:
    """Return a directory with the key pair ops.key and a signed certificate in reports/. Its verdict is "unknown"."""
    write_drill(tmp_path)
    drill = read_drill(tmp_path / "drill.yaml")
    inputs = InputDigests(drill, {}, {}).signed_digests
    # The repeat command has a non-ASCII letter and JSON syntax, which must not confuse the recipe's text processing.
    document = build_certificate(
        drill, inputs, drill.spec.disasters, (), {}, trial_count=1, repeat_command='é"},"name":"planted'
    )
    signature.generate_key_pair(tmp_path / "ops.key")
    files.render(document, tmp_path / "reports").write_signed(tmp_path / "reports", tmp_path / "ops.key")
    return tmp_path


def run_recipe(directory: Path) -> tuple[int, str]:
    """Return the recipe's exit status and output."""
    process = subprocess.run(
        ["bash", "-ec", f"export LC_ALL=C\n{RECIPE}"], cwd=directory, capture_output=True, text=True
    )
    return process.returncode, process.stdout


def test_recipe_verifies_the_signature_and_each_file(signed_dir: Path) -> None:
    checked = "".join(f"reports/{name}: OK\n" for name in (files.CERTIFICATE_FILE, files.PAGE_FILE, files.BADGE_FILE))
    assert run_recipe(signed_dir) == (0, f"Signature Verified Successfully\n{checked}")


@pytest.mark.parametrize("name", [files.CERTIFICATE_FILE, files.PAGE_FILE, files.BADGE_FILE])
def test_a_changed_byte_of_a_file_is_found(signed_dir: Path, name: str) -> None:
    file = signed_dir / "reports" / name
    file.write_bytes(file.read_bytes().replace(b"unknown", b"unknowN", 1))
    status, output = run_recipe(signed_dir)
    assert status != 0
    assert f"reports/{name}: FAILED" in output


def test_a_changed_byte_of_the_statement_is_found(signed_dir: Path) -> None:
    file = signed_dir / "reports" / files.FILES.envelope_file
    envelope = json.loads(file.read_bytes())
    envelope["payload"] = b64encode(b64decode(envelope["payload"]).replace(b"unknown", b"unknowN", 1)).decode()
    file.write_bytes(signature.canonical_json(envelope) + b"\n")
    assert run_recipe(signed_dir) == (1, "Signature Verification Failure\n")


def test_signature_of_another_key_is_rejected(signed_dir: Path) -> None:
    signature.generate_key_pair(signed_dir / "other.key").replace(signed_dir / "ops.key.pub")
    assert run_recipe(signed_dir) == (1, "Signature Verification Failure\n")
