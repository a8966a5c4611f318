"""Each certificate that `certify` writes has the digest of the previous one, and `swarmdrill certificates` detects a
missing one (a gap). Also tests other output and refusals of `certify`, with fake labs.
"""

import io
import json
import tarfile
from collections.abc import Callable, Sequence
from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from typing import NamedTuple

import pytest

from fakes import ROOT
from fakes.drilled.certified import fake_pytest_main, write_drill
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.commands.certify.certificate import files
from swarmdrill._internal.commands.certify.certificate.document import CERTIFICATE_ADAPTER, Certificate
from swarmdrill._internal.judge.reasons import DrillVerdict
from swarmdrill._internal.reports import signature
from swarmdrill._internal.reports.signed_results import HISTORY_DIRECTORY, SIGNATURE_SUFFIX

REPORTS = Path("reports")
CHECK_COMMAND = ["certificates", "--key=ops.key.pub", "--metrics=drill.prom"]
GAP_MESSAGE = "was removed or replaced"


@pytest.fixture(autouse=True)
def project(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Enter a project with a drill and two signing keys. `CHECK_COMMAND` trusts only ops.key."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "pytest.toml").write_text("[pytest]\n", encoding="utf-8")  # ends the search for settings
    write_drill(tmp_path)
    for name in ("ops.key", "other.key"):
        signature.generate_key_pair(Path(name))


def certify(verdict: DrillVerdict, *options: str, during_run: Callable[[], object] = lambda: None) -> Certificate:
    """Run `certify` with a fake lab that gives `verdict` and calls `during_run`. Return the certificate."""

    def drill(arguments: Sequence[str], plugins: Sequence[object]) -> int:
        during_run()
        # `fake_pytest_main` returns a replacement for `pytest.main` that makes the drill end with this verdict.
        return fake_pytest_main(verdict)(arguments, plugins)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(pytest, "main", drill)
        # The real one looks for a repository above this directory.
        main(["certify", "--key=ops.key", *options])
    return CERTIFICATE_ADAPTER.validate_json((REPORTS / files.CERTIFICATE_FILE).read_bytes())


class StoredCertificate(NamedTuple):
    """A certificate's two files in the history directory. The envelope has its signature."""

    json_file: Path
    envelope: Path


def write_history(*keys: str) -> list[StoredCertificate]:
    """Write a chain of certificates, oldest first and a day apart, each signed with the key of that name.

    The second has a failing verdict, and all others pass.
    """
    template = certify(DrillVerdict.RESTORES)  # its own files are deleted, so that the history starts empty
    for path in (REPORTS / HISTORY_DIRECTORY).iterdir():
        path.unlink()
    for number, key in enumerate(keys):
        verdict = DrillVerdict.DOES_NOT if number == 1 else template.verdict
        issued = template.issued - timedelta(days=9 - number)
        previous = files.latest_certificate_digest(REPORTS)
        certificate = replace(template, issued=issued, verdict=verdict, previous=previous)
        files.render(certificate, REPORTS).write_signed(REPORTS, Path(f"{key}.key"))
    envelopes = sorted((REPORTS / HISTORY_DIRECTORY).glob(f"*{SIGNATURE_SUFFIX}"))
    return [StoredCertificate(Path(str(each).replace(".dsse", "")), each) for each in envelopes]


def read_metrics() -> str:
    return Path("drill.prom").read_text(encoding="utf-8")


def test_each_certificate_refers_to_its_predecessor() -> None:
    assert certify(DrillVerdict.RESTORES).previous == ""
    first = files.latest_certificate_digest(REPORTS)
    assert first != ""
    assert certify(DrillVerdict.DOES_NOT).previous == first


@pytest.mark.parametrize(
    # `keys` signs each certificate, oldest first, and `removed` has the indexes of the deleted ones.
    # The check trusts only the key `ops`. Pruning is removing the oldest certificates.
    ("keys", "removed", "is_gap"),
    [
        pytest.param("ops ops ops", (), False, id="complete chain"),
        pytest.param("ops ops ops", (1,), True, id="middle one removed"),
        pytest.param("ops ops ops ops", (0, 2), True, id="pruned and a middle one removed"),
        pytest.param("ops ops ops", (0,), False, id="oldest pruned"),
        pytest.param("ops ops ops", (0, 1), False, id="all but the newest pruned"),
        # An untrusted certificate still links the chain. A gap counts only after the first trusted certificate.
        pytest.param("ops other ops", (), False, id="middle one has another key"),
        pytest.param("ops other ops", (1,), True, id="middle one with another key removed"),
        pytest.param("other other ops", (1,), False, id="removed before the first trusted one"),
    ],
)
def test_gap_fails_but_pruning_does_not(
    keys: str, removed: tuple[int, ...], is_gap: bool, capsys: pytest.CaptureFixture[str]
) -> None:
    chain = write_history(*keys.split())
    for number in removed:
        chain[number].json_file.unlink()
        chain[number].envelope.unlink()
    for options in ([], ["--max-age=2w"]):
        assert main([*CHECK_COMMAND, *options]) == (ExitStatus.FAILED if is_gap else ExitStatus.GOOD)
        assert (GAP_MESSAGE in capsys.readouterr().out) is is_gap
    problem_count = 1.0 if is_gap else 0.0
    assert f'swarmdrill_certificate_problems{{file="drill.prom"}} {problem_count}' in read_metrics()


@pytest.mark.parametrize("key", ["ops.key", "other.key"])
def test_failed_certificate_replaced_by_a_passing_one_is_detected(key: str, capsys: pytest.CaptureFixture[str]) -> None:
    _, failed, _ = write_history("ops", "ops", "ops")  # the second certificate has a failing verdict
    json_file, envelope = failed
    passing = replace(CERTIFICATE_ADAPTER.validate_json(json_file.read_bytes()), verdict=DrillVerdict.RESTORES)
    json_file.unlink()
    envelope.unlink()
    # Even if validly signed, its digest is not the one that its successor names.
    files.render(passing, REPORTS).write_signed(REPORTS, Path(key))
    assert main(CHECK_COMMAND) == ExitStatus.FAILED
    assert GAP_MESSAGE in capsys.readouterr().out


@pytest.mark.parametrize(
    "problem", ["has no signature", "does not match its signature", "not in its original canonical form"]
)
def test_tampered_newest_certificate_is_detected(problem: str, capsys: pytest.CaptureFixture[str]) -> None:
    _, newest = write_history("ops", "ops")  # the second certificate has a failing verdict
    json_file, envelope = newest
    if problem == "has no signature":
        envelope.unlink()
    elif problem == "does not match its signature":
        json_file.write_bytes(json_file.read_bytes().replace(b"does-not-restore", b"restores"))
    else:
        # Change only the envelope's key id, which the signature does not cover.
        key_id = json.loads(envelope.read_bytes())["signatures"][0]["keyid"]
        envelope.write_bytes(envelope.read_bytes().replace(key_id.encode(), b"0" * 64))
    assert main(CHECK_COMMAND) == ExitStatus.FAILED
    assert problem in capsys.readouterr().out


def test_concurrent_runs_are_not_reported_as_a_gap() -> None:
    """Two runs that overlap both name the same predecessor."""
    first, second = write_history("ops", "ops")
    concurrent = replace(
        CERTIFICATE_ADAPTER.validate_json(second.json_file.read_bytes()), verdict=DrillVerdict.RESTORES
    )
    files.render(replace(concurrent, issued=concurrent.issued + timedelta(minutes=1)), REPORTS).write_signed(
        REPORTS, Path("ops.key")
    )
    assert main(CHECK_COMMAND) == ExitStatus.GOOD
    # Pruning their common predecessor is no gap either.
    first.json_file.unlink()
    first.envelope.unlink()
    assert main(CHECK_COMMAND) == ExitStatus.GOOD


@pytest.mark.parametrize("verdict", [DrillVerdict.RESTORES, DrillVerdict.DOES_NOT, DrillVerdict.UNKNOWN])
def test_metrics_have_the_latest_verdict_as_a_label(verdict: DrillVerdict) -> None:
    write_history("ops", "ops")
    certify(verdict)
    main(CHECK_COMMAND)
    active_verdicts = [line for line in read_metrics().splitlines() if "verdict=" in line and line.endswith(" 1.0")]
    labels = f'drill="tar",file="drill.prom",verdict="{verdict}"'
    assert active_verdicts == [
        f"swarmdrill_certificate_verdict{{{labels}}} 1.0",
        *(
            f'swarmdrill_certificate_disaster_verdict{{disaster="{disaster}",{labels}}} 1.0'
            for disaster in ("stack-removed", "swarm-left")  # the disasters that `write_drill` lists
        ),
    ]


@pytest.mark.parametrize("options", [[], ["--publish-as-host"]])
def test_certificate_says_if_ports_were_rewritten_to_host_mode(options: list[str]) -> None:
    certificate = certify(DrillVerdict.RESTORES, *options)
    rewritten = "rewritten to mode: host"
    assert (rewritten in certificate.lab.get("ports", "")) is bool(options)
    assert (rewritten in (REPORTS / files.PAGE_FILE).read_text(encoding="utf-8")) is bool(options)


def test_github_job_summary_has_the_verdict_and_reasons(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("GITHUB_STEP_SUMMARY", "summary.md")
    certify(DrillVerdict.DOES_NOT)
    heading, *details = Path("summary.md").read_text(encoding="utf-8").strip().splitlines()
    assert heading == "## ✗ does not restore: tar"
    assert [*filter(None, details)][:2] == [
        "### ✗ tar: the stack was not restored (stack-removed)",
        r"- **Fail** nobody leads \[no-leader\]",
    ]


def test_secret_file_has_no_digest_in_the_certificate_but_a_change_during_the_run_is_reported(
    capsys: pytest.CaptureFixture[str],
) -> None:
    Path("compose.yaml").write_text("services: {web: {image: nginx}}\nsecrets: {a: {file: token}}\n", encoding="utf-8")
    Path("token").write_text("hunter2", encoding="utf-8")
    assert {each.name for each in certify(DrillVerdict.RESTORES).subjects} == {"drill.yaml", "compose.yaml"}
    # The run writes no certificate, so the helper cannot read one.
    with pytest.raises(FileNotFoundError):
        certify(DrillVerdict.RESTORES, during_run=lambda: Path("token").write_text("hunter3", encoding="utf-8"))
    assert "token changed during the run" in capsys.readouterr().err


def test_procedure_that_needs_snapshots_is_refused_on_containers(capsys: pytest.CaptureFixture[str]) -> None:
    assert main(["certify", str(ROOT / "examples/procedures/snapshots/drill.yaml")]) == ExitStatus.BAD_REQUEST
    assert "this procedure needs snapshots" in capsys.readouterr().err


def test_truncated_image_archive_is_refused_before_boot(capsys: pytest.CaptureFixture[str]) -> None:
    with tarfile.open("shop.tar", "w") as archive:
        layer = tarfile.TarInfo("layer")
        layer.size = 2000
        archive.addfile(layer, io.BytesIO(bytes(layer.size)))
    with Path("drill.yaml").open("a", encoding="utf-8") as drill:
        drill.write("images: [shop.tar]\n")
    assert certify(DrillVerdict.RESTORES).verdict is DrillVerdict.RESTORES
    Path("shop.tar").write_bytes(Path("shop.tar").read_bytes()[:1600])  # ends in the middle of the layer
    assert main(["certify"]) == ExitStatus.BAD_REQUEST
    assert "shop.tar cannot be loaded" in capsys.readouterr().err
