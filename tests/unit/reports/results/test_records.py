"""Tests for the stored run format: schema conformance, round trips, redaction and derived durations."""

import json
from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime, timedelta, timezone
from pathlib import Path
from typing import Any

import jsonschema
import pytest

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.base.statistics import Trial
from swarmdrill._internal.reports.results.names import current_name
from swarmdrill._internal.reports.results.records import (
    SCHEMA_FILE,
    ClientRecord,
    HostRecord,
    RunRecord,
    ScenarioRecord,
    StoredRun,
    Verdict,
    compute_overhead,
    new_run_id,
    read_run,
    write_run,
)
from swarmdrill._internal.reports.results.run_files import list_run_files, read_run_bytes
from swarmdrill._internal.reports.results.scenario_durations import longest_seconds
from swarmdrill._internal.reports.results.store import COMMITTED_RUNS

SCHEMA = json.loads(SCHEMA_FILE.read_text(encoding="utf-8"))
TOKEN = f"SWMTKN-1-{'a1' * 25}-{'b2c3d' * 5}"
RUN = RunRecord(
    id="20261124T083000Z-docker-26.1.5-0f0f0f",
    started="2026-11-24T08:30:00Z",
    seconds=1234.5,
    provider="docker",
    engine="26.1.5",
    managers=3,
    workers=0,
    parallel=6,
    repeat=20,
    host=HostRecord(system="Debian GNU/Linux 12", cores=2, memory_gib=23.5, kernel="6.1.0", engine=""),
    swarmdrill="0.1.0",
)
# The fields that the earliest stored runs lack.
NEWER_RUN_FIELDS = {
    *("commit", "hosts", "clean", "client", "versions", "nodes", "docker_host", "load", "shard", "profile"),
    *("selected", "given_up", "job", "command", "pytest_status", "daemon_json"),
}
NEWER_SCENARIO_FIELDS = {"lasted", "claims", "procedure", "through", "engine", "source", "times", "host", "revision"}
NEWER_SCENARIO_FIELDS |= {"own_mistake"}
REFUTING_TRIAL = ScenarioRecord(
    name="scenarios/test_restore_some.py::test_some[leader]",
    title="Restore some: leader",
    trial=3,
    status="failed",
    reason="R1 refuted",
    seconds=60.0,
    waited=57.0,  # the part of `seconds` spent waiting for Docker
    verdicts=(Verdict("R1", Outcome.REFUTED, "the newest state wins", "the old state"),),
    trial_outcome=Trial("old state", {"first candidate": "manager2 (old log)"}),
    lasted=66.0,  # unlike `seconds`, includes the setup
)
SKIPPED = ScenarioRecord(
    name="a.py::test_a",
    title="A",
    trial=None,
    status="skipped",
    reason="no snapshots here",
    seconds=0.0,
    waited=0.0,
    verdicts=(),
    trial_outcome=None,
)


def make_stored_run(*scenarios: ScenarioRecord, **run: Any) -> StoredRun:
    return StoredRun(replace(RUN, **run), scenarios)


def schema_validator() -> jsonschema.Draft202012Validator:
    return jsonschema.Draft202012Validator(SCHEMA, format_checker=jsonschema.FormatChecker())


def test_schema_is_valid() -> None:
    jsonschema.Draft202012Validator.check_schema(SCHEMA)


def test_written_run_matches_the_schema_and_is_read_back(tmp_path: Path) -> None:
    run = make_stored_run(REFUTING_TRIAL, SKIPPED)
    path = write_run(run, tmp_path / "results")
    assert path == tmp_path / "results" / f"{RUN.id}.json"
    assert [*path.parent.iterdir()] == [path]
    document = json.loads(path.read_text(encoding="utf-8"))
    schema_validator().validate(document)
    assert document["scenarios"][0]["verdicts"][0]["outcome"] == "refuted"
    assert document["scenarios"][0]["trial_outcome"]["factors"] == {"first candidate": "manager2 (old log)"}
    assert document["scenarios"][1]["trial_outcome"] is None
    assert read_run(path) == run


def test_the_schema_has_every_field() -> None:
    for model in (RunRecord, HostRecord, ScenarioRecord, Verdict):
        assert SCHEMA["$defs"][model.__name__]["properties"].keys() == model.__dataclass_fields__.keys()
    assert SCHEMA["$defs"]["Outcome"]["enum"] == [*Outcome]


def remove_added_fields(scenario: dict[str, Any], *, original: dict[str, Any]) -> None:
    """Remove from a rewritten scenario the newer fields that its original lacks."""
    for field in NEWER_SCENARIO_FIELDS - original.keys():
        del scenario[field]
    if original["trial_outcome"] and "details" not in original["trial_outcome"]:
        del scenario["trial_outcome"]["details"]
    for original_verdict, verdict in zip(original["verdicts"], scenario["verdicts"], strict=True):
        if "text" not in original_verdict:
            del verdict["text"]


@pytest.mark.parametrize("path", list_run_files(COMMITTED_RUNS), ids=lambda path: path.stem)
def test_committed_run_matches_the_schema_and_survives_a_round_trip(path: Path, tmp_path: Path) -> None:
    document = json.loads(read_run_bytes(path))
    schema_validator().validate(document)
    rewritten = json.loads(write_run(read_run(path), tmp_path).read_text(encoding="utf-8"))
    # Reading renames old scenarios and fills in newer fields. Apart from that, the document must be unchanged.
    for scenario, rewritten_scenario in zip(document["scenarios"], rewritten["scenarios"], strict=True):
        scenario["name"] = current_name(scenario["name"])
        remove_added_fields(rewritten_scenario, original=scenario)
    added_run_fields = rewritten["run"].keys() - document["run"].keys()
    assert added_run_fields <= NEWER_RUN_FIELDS
    for field in added_run_fields:
        del rewritten["run"][field]
    assert rewritten == document


def test_committed_runs_exist_and_are_compressed() -> None:
    # A lower bound, so that the test above cannot pass by finding no files.
    assert len(list_run_files(COMMITTED_RUNS)) >= 22
    assert [*COMMITTED_RUNS.glob("*.json")] == [], "run: gzip -n tools/runs/*.json"


@pytest.mark.parametrize(
    "corrupt",
    [
        lambda document: document.update(schema=2),
        lambda document: document["run"].update(id="today"),
        lambda document: document["run"].update(started="24 November"),
        lambda document: document["run"].pop("host"),
        lambda document: document["scenarios"][0].update(status="green"),
        lambda document: document["scenarios"][0].update(trial=0),
        lambda document: document["scenarios"][0]["verdicts"][0].update(outcome="perhaps"),
        lambda document: document["scenarios"][0]["trial_outcome"].update(factors={"a": 1}),
    ],
    ids=["schema version", "run id", "start time", "missing host", "status", "trial number", "outcome", "factor"],
)
def test_schema_rejects_invalid_values(tmp_path: Path, corrupt: Callable[[Any], None]) -> None:
    document = json.loads(write_run(make_stored_run(REFUTING_TRIAL), tmp_path).read_text(encoding="utf-8"))
    corrupt(document)
    with pytest.raises(jsonschema.ValidationError):
        schema_validator().validate(document)


def test_secrets_are_redacted_in_every_field(tmp_path: Path) -> None:
    leaking = ScenarioRecord(
        name=TOKEN,
        title=TOKEN,
        trial=1,
        status="failed",
        reason=TOKEN,
        seconds=1,
        waited=1,
        verdicts=(Verdict("D1", Outcome.HELD, TOKEN, TOKEN),),
        trial_outcome=Trial(TOKEN, {TOKEN: TOKEN}),
    )
    text = write_run(make_stored_run(leaking), tmp_path).read_text(encoding="utf-8")
    assert "a1a1" not in text
    assert "b2c3d" not in text
    # Name, title and reason, the verdict's two texts, and the trial's outcome, factor name and factor value.
    assert text.count("SWMTKN-[redacted]") == 8
    schema_validator().validate(json.loads(text))


def test_invalid_unicode_is_written_as_escapes(tmp_path: Path) -> None:
    trial = Trial("caf\udce9", {"caf\udce9": "caf\udce9"})
    record = replace(REFUTING_TRIAL, reason="caf\udce9 → ü", trial_outcome=trial)
    path = write_run(make_stored_run(record), tmp_path)
    text = path.read_bytes().decode("utf-8")
    str(json.loads(text)).encode("utf-8")  # raises if a lone surrogate is left
    (read_back,) = read_run(path).scenarios
    assert read_back.reason == "caf\\udce9 → ü"
    assert read_back.trial_outcome == Trial("caf\\udce9", {"caf\\udce9": "caf\\udce9"})


def test_commit_client_and_versions_are_stored(tmp_path: Path) -> None:
    run_fields: dict[str, Any] = {
        "commit": "0123abc",
        "clean": False,
        "client": ClientRecord("/usr/bin/docker", "20.10.24"),
        "versions": {"python": "3.11.2", "vagrant": "2.3.4"},
        "nodes": {"26.1.5": f"sha256:{'0a' * 32}"},
    }
    path = write_run(make_stored_run(SKIPPED, **run_fields), tmp_path)
    document = json.loads(path.read_text(encoding="utf-8"))
    schema_validator().validate(document)
    assert document["run"]["client"] == {"path": "/usr/bin/docker", "version": "20.10.24"}
    assert read_run(path).run == replace(RUN, **run_fields)


def test_lone_surrogate_from_an_older_version_is_read(tmp_path: Path) -> None:
    path = write_run(make_stored_run(replace(SKIPPED, reason="caf!")), tmp_path)
    path.write_text(path.read_text(encoding="utf-8").replace("caf!", "caf\\udce9"), encoding="utf-8")
    assert read_run(path).scenarios[0].reason == "caf\\udce9"


def test_runs_started_at_the_same_time_get_separate_files(tmp_path: Path) -> None:
    ids = [new_run_id(datetime(2026, 11, 24, 8, 30, tzinfo=UTC), "docker", "26.1.5") for _ in range(2)]
    assert ids[0] != ids[1]
    for id_ in ids:
        write_run(make_stored_run(SKIPPED, id=id_), tmp_path)
    assert len([*tmp_path.iterdir()]) == 2


def test_run_id_uses_utc() -> None:
    in_tokyo = datetime(2026, 11, 24, 17, 30, tzinfo=timezone(timedelta(hours=9)))
    assert new_run_id(in_tokyo, "libvirt", "20.10.5").startswith("20261124T083000Z-libvirt-20.10.5-")


def test_reader_ignores_unknown_fields_and_fills_in_missing_ones(tmp_path: Path) -> None:
    path = write_run(make_stored_run(REFUTING_TRIAL), tmp_path)
    document = json.loads(path.read_text(encoding="utf-8"))
    document["run"]["weather"] = document["scenarios"][0]["weather"] = "fine"
    document["scenarios"][0]["verdicts"][0]["weather"] = "fine"
    del document["scenarios"][0]["lasted"]
    path.write_text(json.dumps(document), encoding="utf-8")
    # A missing `lasted` defaults to `seconds`.
    assert read_run(path).scenarios == (replace(REFUTING_TRIAL, lasted=REFUTING_TRIAL.seconds),)


@pytest.mark.parametrize(
    ("corrupt", "error"),
    [
        (lambda document: document["run"].update(managers="three"), "run.managers: Input should be a valid integer"),
        (lambda document: document["run"].update(seconds=True), "run.seconds: Input should be a valid number"),
        (lambda document: document["run"].pop("engine"), "run.engine: Field required"),
        (lambda document: document["run"]["host"].update(cores=0), "run.host.cores: Input should be greater than"),
        (lambda document: document["scenarios"][1].update(status="green"), "scenarios.1.status: Input should be"),
        (
            lambda document: document["scenarios"][0]["verdicts"][0].update(outcome="perhaps"),
            "scenarios.0.verdicts.0.outcome: Input should be 'held', 'refuted', 'varied' or 'unknown', not 'perhaps'",
        ),
    ],
    ids=[
        "text for a number",
        "boolean for a number",
        "missing field",
        "out of range",
        "unknown status",
        "unknown outcome",
    ],
)
def test_invalid_field_gives_a_one_line_error_with_file_and_field(
    tmp_path: Path, corrupt: Callable[[Any], None], error: str
) -> None:
    path = write_run(make_stored_run(REFUTING_TRIAL, SKIPPED), tmp_path)
    document = json.loads(path.read_text(encoding="utf-8"))
    corrupt(document)
    path.write_text(json.dumps(document), encoding="utf-8")
    with pytest.raises(UsageProblem) as caught:
        read_run(path)
    assert str(caught.value).startswith(f"{path} is not a valid stored run: {error}")
    assert "\n" not in str(caught.value)


@pytest.mark.parametrize(
    "text", ["", "[]", "{}", '{"schema": 2}', '{"schema": 1, "run": {}, "scenarios": []}', '{"schema": 1, "run": []}']
)
def test_invalid_file_is_named_in_the_error(tmp_path: Path, text: str) -> None:
    path = tmp_path / "odd.json"
    path.write_text(text)
    with pytest.raises(UsageProblem, match=r"odd\.json"):
        read_run(path)


@pytest.mark.parametrize(
    ("content", "problem"),
    [
        (b'{"schema": 1, "run": {', "it is not valid JSON at line 1, column 23"),
        (b'{"private": "text", \xff}', "it is not valid JSON at line 1, column 21"),
        (b'{"private":\n "te\xffxt"}', "it is not valid JSON at line 2, column 5"),
        (b"[" * 1_000_000, "its JSON is nested too deeply, or has too long a number"),
        (b"9" * 5000, "its JSON is nested too deeply, or has too long a number"),
        (b"[]", "it has no `schema`"),
        (b'{"run": {}}', "it has no `schema`"),
    ],
    ids=["cut", "stray byte", "damaged text", "deep", "long number", "list", "no schema"],
)
def test_damaged_file_is_described_without_its_contents(tmp_path: Path, content: bytes, problem: str) -> None:
    path = tmp_path / "run.json"
    path.write_bytes(content)
    with pytest.raises(UsageProblem) as caught:
        read_run(path)
    assert str(caught.value) == f"{path} is not a valid stored run: {problem}"


@pytest.mark.parametrize("key", ["name", "seconds", "reason", "verdicts"])
def test_missing_field_of_a_scenario_is_named(tmp_path: Path, key: str) -> None:
    path = write_run(make_stored_run(REFUTING_TRIAL, SKIPPED), tmp_path)
    document = json.loads(path.read_text(encoding="utf-8"))
    del document["scenarios"][1][key]
    path.write_text(json.dumps(document), encoding="utf-8")
    with pytest.raises(UsageProblem) as caught:
        read_run(path)
    assert str(caught.value) == f"{path} is not a valid stored run: scenarios.1.{key}: Field required"


def test_unreadable_file_gives_the_reason(tmp_path: Path) -> None:
    with pytest.raises(UsageProblem) as caught:
        read_run(tmp_path)
    assert str(caught.value) == f"{tmp_path} cannot be read: Is a directory"


def test_expected_duration_is_the_longest_recent_one(tmp_path: Path) -> None:
    def store_run(stamp: str, seconds: float, provider: str = "docker", **changes: Any) -> None:
        record = replace(REFUTING_TRIAL, name="a", seconds=seconds, **changes)
        write_run(make_stored_run(record, id=f"{stamp}Z-{provider}-26.1.5-000000"), tmp_path)

    assert longest_seconds([tmp_path / "absent"], "docker") == {}
    store_run("20261124T080000", 70)
    store_run("20261124T090000", 50)
    store_run("20261124T100000", 500, status="broken")  # ignored: the lab broke
    store_run("20261124T110000", 200, provider="libvirt")
    # A truncated file is ignored too.
    (tmp_path / "20261124T120000Z-docker-26.1.5-000000.json").write_text("cut o")
    assert longest_seconds([tmp_path], "docker") == {"a": 70}
    assert longest_seconds([tmp_path], "libvirt") == {"a": 200}
    # `max_trials` counts back from the newest usable trial: 50 s, and then 70 s.
    assert longest_seconds([tmp_path], "docker", max_trials=1) == {"a": 50}
    assert longest_seconds([tmp_path], "docker", max_trials=2) == {"a": 70}


def test_newest_durations_are_counted_per_scenario(tmp_path: Path) -> None:
    """Only a scenario's five newest trials count, however many runs ago they were."""

    def store_run(hour: int, *times: tuple[str, float]) -> None:
        records = [replace(REFUTING_TRIAL, name=name, seconds=seconds) for name, seconds in times]
        write_run(make_stored_run(*records, id=f"20261124T{hour:02}0000Z-docker-26.1.5-000000"), tmp_path)

    store_run(1, ("a", 90), ("b", 70))
    for hour in range(2, 9):
        store_run(hour, ("a", hour))  # trials of 2 s to 8 s, which push out the one of 90 s
    assert longest_seconds([tmp_path], "docker") == {"a": 8, "b": 70}
    # After six more trials of "b", those of 70 s and 60 s are no longer among its five newest.
    store_run(9, *(("b", second) for second in (60, 1, 2, 3, 4, 5)))
    assert longest_seconds([tmp_path], "docker")["b"] == 5


def test_longest_duration_is_taken_across_directories(tmp_path: Path) -> None:
    for name, seconds in (("kept", 30), ("own", 20)):
        write_run(make_stored_run(replace(REFUTING_TRIAL, name="a", seconds=seconds)), tmp_path / name)
    assert longest_seconds([tmp_path / "kept", tmp_path / "own"], "docker") == {"a": 30}


def test_overhead_is_the_time_not_spent_waiting_for_docker() -> None:
    share, seconds = compute_overhead([REFUTING_TRIAL, replace(REFUTING_TRIAL, seconds=40, waited=33), SKIPPED])
    assert seconds == 60 + 40
    assert share == pytest.approx(((60 - 57) + (40 - 33)) / 100)
    assert compute_overhead([SKIPPED]) == (0, 0)


def test_stored_run_hides_the_state_directory(tmp_path: Path) -> None:
    broken = replace(SKIPPED, status="broken", reason=f"see {locations.state_directory()}/labs/x/vagrant.log")
    (read_back,) = read_run(write_run(make_stored_run(broken), tmp_path)).scenarios
    assert read_back.reason == "see .swarmdrill/labs/x/vagrant.log"
