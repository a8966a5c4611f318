"""A batch never passes because of stale, missing or damaged results. A batch is several jobs (drills or version pairs)
in one command; it can be split into shards, whose results are then merged.

There are three drills (`DRILLS`): blog, shop and wiki. `shard(n)` runs shard n of 2 into the directory `n`, and returns
its exit status. Shard 1 has shop, and shard 2 the others. Exit statuses: 0 passed, 1 failed, 2 bad request, 3 no
verdict, 130 interrupted. `finding(verdict)` makes a fake lab session that gives this verdict.
"""

import json
import shutil
import sys
from collections.abc import Sequence
from pathlib import Path
from types import SimpleNamespace

import pytest

from fakes.drilled.batches import DRILLS, PAIRS, Verdicts, shard, three_stacks
from fakes.drilled.certified import finding
from fakes.stored_runs import make_run, record
from swarmdrill._internal.base import programs
from swarmdrill._internal.cli.certify import certify
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.cli.upgrades import upgrade
from swarmdrill._internal.judge.reasons import DrillVerdict
from swarmdrill._internal.reports import attempts
from swarmdrill._internal.reports.fleet import batch
from swarmdrill._internal.reports.results.records import write_run

Printed = pytest.CaptureFixture[str]


@pytest.fixture(autouse=True)
def verdicts(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Verdicts:
    return three_stacks(tmp_path, monkeypatch)


MERGE = ("merge", "1", "2")
HOST_WITHOUT_IMAGES = SimpleNamespace(is_usual=False, docker=lambda *_, **__: "", environment=dict)
CAPABLE_PROVIDER = SimpleNamespace(can=lambda _: (True, ""), pace=lambda: 1, host=HOST_WITHOUT_IMAGES)
CHECK_AGE = ("certificates", "--max-age=26h")


def drop_a_disaster() -> None:
    """Remove the disaster `swarm-left` from the second drill file."""
    Path(DRILLS[1]).write_text(Path(DRILLS[1]).read_text().replace(", swarm-left", ""))


def failures() -> list[str]:
    """Return the messages of Allure's failed results, and check that JUnit has as many failures."""
    results = [json.loads(path.read_bytes()) for path in Path("reports/allure-results").glob("*-result.json")]
    messages = [each["statusDetails"]["message"] for each in results if each.get("status") == "failed"]
    assert sum(path.read_text().count("<failure ") for path in Path("reports/junit").glob("*")) == len(messages)
    return messages


# `removed` are the directories that are deleted first. The earlier certificate must be found in those that remain.
@pytest.mark.parametrize("removed", [["reports"], ["1", "2"], ["reports", "1/certificates"]])
def test_disaster_removed_from_a_drill_fails_the_merge_even_after_changing_shard(removed: list[str]) -> None:
    assert (shard(1), shard(2), main(MERGE)) == (0, 0, 0)
    for directory in removed:
        shutil.rmtree(directory)
    drop_a_disaster()
    assert (shard(1), shard(2), main(MERGE), main(MERGE)) == (0, 0, 1, 1)
    (failure,) = failures()
    assert failure.startswith(
        "shop: disasters were removed from the drill since its last passing certificate: swarm-left"
    )
    assert (shard(2), main(MERGE), failures()) == (0, 0, []), "the next run accepts the smaller drill"


@pytest.mark.parametrize("more", [[], ["--shard=1/1"]])
def test_disaster_removed_from_a_drill_fails_in_junit_and_allure(
    more: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(pytest, "main", finding(DrillVerdict.RESTORES))
    command = ["certify", DRILLS[1], *more]
    assert main(command) == 0
    drop_a_disaster()
    assert (main(command), len(failures())) == (1, 1)
    assert (main(command), failures()) == (0, [])


@pytest.mark.parametrize(
    "argv", [("merge", "1", "1"), ("merge", "typo"), ("certify", "a", "b"), ("certify", *DRILLS), ("upgrade", *PAIRS)]
)
def test_rejected_or_interrupted_command_leaves_no_old_verdict(
    argv: Sequence[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    assert (shard(1), main(["merge", "1"])) == (0, 3)
    Path("reports/html").mkdir()
    Path("reports/html/index.html").write_text("<title>swarmdrill</title>")
    Path("reports/junit/scenarios.xml").write_text('<testsuite name="swarmdrill"/>')
    Path("reports/junit/mine.xml").write_text('<testsuite name="pytest"/>')
    monkeypatch.setattr(programs, "run_in_foreground", lambda _: 130)
    assert main(argv) in (2, 130)
    patterns = ("jobs/*/*", "junit/*", "html/*", "allure-results/*-result.json")
    assert [path.name for each in patterns for path in Path("reports").glob(each)] == ["mine.xml"]


def test_merge_removes_nothing_from_its_input() -> None:
    assert (shard(1), main(["merge", "1/jobs/shop", "--reports-dir=1"])) == (0, 2)
    assert batch.document_digests(Path("1/jobs/shop"))


def test_merge_fails_on_an_argument_that_is_not_a_shard(capsys: Printed) -> None:
    assert (shard(1), shard(2), main([*MERGE, "typo"])) == (0, 0, 3)
    assert "typo: no shard is recorded" in capsys.readouterr().err
    Path("3/jobs").mkdir(parents=True)
    write_run(make_run(record(status="failed")), Path("3/results"))
    assert main([*MERGE, "3"]) == 2
    assert "3 is not a shard" in capsys.readouterr().err


def test_planned_drill_without_a_certificate_fails_max_age(capsys: Printed) -> None:
    Path(DRILLS[2]).write_text(Path(DRILLS[2]).read_text().replace("name: wiki", "name: pages"))
    # Shard 1 passes on its own, but the merge knows that shard 2 was planned too.
    assert (shard(1), main([*CHECK_AGE, "--reports-dir=1"])) == (0, 0)
    assert (main(["merge", "1"]), main(CHECK_AGE)) == (3, 1)
    assert "pages: no drill has ever passed" in capsys.readouterr().out
    # A rejected merge does not forget the missing drill. Running it settles the matter.
    assert (main(["merge", "typo"]), main(CHECK_AGE)) == (2, 1)
    assert (shard(2), main(MERGE), main(CHECK_AGE)) == (0, 0, 0)
    # A job that only the profile requires counts as planned too.
    Path("nightly.toml").write_text('jobs = ["gone"]')
    assert (main(["certify", DRILLS[0], "--profile=nightly.toml"]), main(CHECK_AGE)) == (2, 1)


# None stands for `certify`; a list has options for `upgrade`.
@pytest.mark.parametrize("trials", [[], ["--order=random", "--trials=1"], None])
def test_docker_host_password_is_not_stored_or_printed(
    trials: list[str] | None, monkeypatch: pytest.MonkeyPatch, capsys: Printed
) -> None:
    argv = ["certify", DRILLS[0]] if trials is None else ["upgrade", "--from=26.1.5", "--to=28.5.2", *trials]
    argv += ["--docker-host=ssh://anna:HUNTER2@127.0.0.1:1"]
    monkeypatch.setattr(sys, "argv", ["swarmdrill", *argv])
    monkeypatch.setattr(pytest, "main", finding(DrillVerdict.RESTORES))
    monkeypatch.setattr("swarmdrill._internal.lab.machines.registry.selected_provider", lambda _: CAPABLE_PROVIDER)
    monkeypatch.setattr(programs, "run", lambda *_, **__: SimpleNamespace(exit_status=2, stderr=""))
    main(argv)
    output = "".join([*capsys.readouterr(), *(path.read_text() for path in Path("reports").glob("*.*"))])
    assert f"swarmdrill {argv[0]} {argv[1]}" in output
    assert "HUNTER2" not in output


def requests(*argv: str) -> object:
    """Return the request fingerprints that a shard records for the merge to compare."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(programs, "run_in_foreground", lambda _: 130)
        assert main([*argv, "--shard=1/1"]) == 130
    return batch.read(Path("reports")).requests


@pytest.mark.parametrize(
    "option", ["--api-client=traefik=1.24", "--publish-as-host", "--backup=blog", "--check-context=live", "--registry"]
)
def test_preflight_options_change_the_fingerprint(option: str) -> None:
    assert requests("upgrade", PAIRS[0]) != requests("upgrade", PAIRS[0], option)


@pytest.mark.parametrize("argv", [("certify", DRILLS[0]), ("upgrade", PAIRS[0])])
def test_future_option_changes_the_fingerprint_but_host_specific_ones_do_not(
    argv: Sequence[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    module = certify if argv[0] == "certify" else upgrade
    add = module.add_arguments
    monkeypatch.setattr(module, "add_arguments", lambda parser: (add(parser), parser.add_argument("--new")))
    plain = requests(*argv)
    assert requests(*argv, "--timeout-scale=2", "--key=mine", "--lang=ja") == plain
    assert requests(*argv, "--new=1") != plain
    monkeypatch.setenv("SWARMDRILL_REGISTRY", "yes")
    assert requests(*argv) != plain


@pytest.mark.parametrize("option", ["--backup={}", "--daemon-json={}/d.json", "--stack={}/compose.yaml"])
def test_input_files_change_the_fingerprint_by_content_not_by_path(option: str) -> None:
    Path("blog/compose.yaml").write_text("services: {web: {image: nginx}}\nconfigs: {d: {file: d.json}}\n")
    Path("blog/d.json").write_text("{}")
    shutil.copytree("blog", "copy")
    first = requests("upgrade", PAIRS[0], option.format("blog"))
    assert requests("upgrade", PAIRS[0], option.format("copy")) == first
    Path("blog/d.json").write_text('{"debug": true}')
    assert requests("upgrade", PAIRS[0], option.format("blog")) != first


def test_interrupted_shard_fails_the_merge_although_its_jobs_passed() -> None:
    assert (shard(1), shard(2), main(MERGE)) == (0, 0, 0)
    attempt = attempts.read_last_attempt(Path("2"))
    assert attempt is not None
    attempts.record_end(attempt, Path("2"), 130)
    assert main(MERGE) == 3


def test_damaged_junit_file_fails_the_merge() -> None:
    assert (shard(1), shard(2)) == (0, 0)
    place = next(Path("1/jobs").iterdir()) / "junit"
    place.mkdir(exist_ok=True)
    (place / "scenarios.xml").write_text("<testsuites>")
    assert main(MERGE) == 3


@pytest.mark.parametrize("damaged", ["2/batch.json", "2/jobs/blog/results/*.json", "2/jobs/blog/allure-results/*.json"])
@pytest.mark.parametrize(("verdict", "status"), [(DrillVerdict.RESTORES, 3), (DrillVerdict.DOES_NOT, 1)])
def test_a_damaged_shard_is_reported_and_hides_no_failure(
    damaged: str, verdict: DrillVerdict, status: int, verdicts: Verdicts, capsys: Printed
) -> None:
    verdicts["shop"] = verdict
    shard(1)
    shard(2)
    (file,) = Path().glob(damaged)
    file.write_bytes(file.read_bytes()[:10])
    assert main(["merge", "2", "1"]) == status
    assert str(file) in capsys.readouterr().err
    assert Path("reports/jobs/shop/certificate.json").exists()


@pytest.mark.parametrize(
    ("verdict", "parts", "warning"),
    [
        (DrillVerdict.DOES_NOT, "1 2", "shop: the latest certificate is does-not-restore"),
        (DrillVerdict.RESTORES, "1", "the latest `swarmdrill merge` exited 3"),
    ],
)
def test_certificates_reports_a_failed_merge(
    verdict: DrillVerdict, parts: str, warning: str, verdicts: Verdicts, capsys: Printed
) -> None:
    strict = [*CHECK_AGE, "--require-latest"]
    assert (shard(1), shard(2), main(MERGE), main(strict)) == (0, 0, 0, 0)
    verdicts["shop"] = verdict
    shard(1)
    assert main(["merge", *parts.split()]) != 0
    assert main(CHECK_AGE) == 0
    assert f"warning: {warning}" in capsys.readouterr().err
    assert main(strict) == 1
