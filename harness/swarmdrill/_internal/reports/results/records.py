"""Read and write stored runs. A run has its lab setup, each scenario's status, and the verdicts on claims.

The controller writes one file per session into `results` in the reports directory. Later runs never remove it, so
evidence accumulates. `make schemas` generates `results.schema.json` from these models. Readers ignore unknown fields.
"""

import json
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import field
from datetime import UTC, datetime
from pathlib import Path
from secrets import token_hex
from typing import Annotated, Any, Literal

from pydantic import Field, TypeAdapter, ValidationError
from pydantic.dataclasses import dataclass

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.directories import write_atomically
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.serialization import (
    IGNORE_UNKNOWN_FIELDS,
    Text,
    describe_validation_error,
    sanitize_json,
)
from swarmdrill._internal.base.statistics import Trial
from swarmdrill._internal.reports.results.names import current_name, find_version_change
from swarmdrill._internal.reports.results.run_files import read_run_bytes
from swarmdrill._internal.reports.results.run_plan import ProfileRecord, ShardRecord

SCHEMA = 1
SCHEMA_FILE = Path(__file__).with_name("results.schema.json")
CHECKPOINTS_DIR = "unfinished"  # a subdirectory of the stored runs, for running or killed sessions
ScenarioStatus = Literal["passed", "failed", "broken", "skipped"]
Seconds = Annotated[float, Field(ge=0)]
Count = Annotated[int, Field(ge=0)]
Positive = Annotated[int, Field(ge=1)]


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class HostRecord:
    """The computer that hosted the lab."""

    system: Annotated[Text, Field(description="name and version of the distribution")]
    cores: Positive
    memory_gib: Annotated[float, Field(ge=0)]
    kernel: Text
    engine: Annotated[Text, Field(description="version of the host's own Docker Engine; empty where none answers")]


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class ClientRecord:
    """The Docker client that the run used."""

    path: Annotated[Text, Field(description="its path on the host, as selected by setup")]
    version: Text


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class RunRecord:
    """The metadata of one session. Optional fields are absent from the earliest stored results."""

    id: Annotated[
        str,
        Field(
            description="UTC start, provider, engine version and six random hexadecimal digits; also the file's name",
            pattern=r"^[0-9]{8}T[0-9]{6}Z-.+-[0-9a-f]{6}$",
        ),
    ]
    started: Annotated[
        str,
        Field(
            description="UTC",
            pattern=r"^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z$",
            json_schema_extra={"format": "date-time"},
        ),
    ]
    seconds: Annotated[Seconds, Field(description="from the start until the last scenario had ended")]
    provider: Annotated[Text, Field(description="what the machines are: docker, libvirt, virtualbox, or a user's own")]
    engine: Annotated[Text, Field(description="version of the Docker Engine on the machines")]
    managers: Positive
    workers: Count
    parallel: Annotated[Count, Field(description="number of parallel labs; 0 for a serial session")]
    repeat: Annotated[int, Field(description="how often each scenario was to run", ge=1, le=1000)]
    host: HostRecord
    swarmdrill: Annotated[Text, Field(description="this project's version")]
    commit: Annotated[Text, Field(description="the harness's commit; empty where it is not known")] = ""
    clean: Annotated[
        bool | None, Field(description="whether nothing in the checkout differed from the commit; null: not known")
    ] = None
    client: ClientRecord | None = None
    docker_host: Annotated[
        Text,
        Field(description="address of the host's Docker Engine, without names of users and of other computers"),
    ] = ""
    versions: Annotated[
        Mapping[Text, Text],
        Field(description="versions of python, its packages, vagrant and the hypervisor, by name"),
    ] = field(default_factory=dict)
    nodes: Annotated[
        Mapping[Text, Text],
        Field(description="digest of the node image or box, by engine version"),
    ] = field(default_factory=dict)
    load: Annotated[
        Seconds | None,
        Field(description="the host's load average of one minute when the run began; null: not known"),
    ] = None
    hosts: Annotated[
        Mapping[Text, HostRecord],
        Field(description="the remote hosts by name, the first of which is `host`; empty for a local run"),
    ] = field(default_factory=dict)
    given_up: Annotated[Mapping[Text, Text], Field(description="why hosts dropped out, by name")] = field(
        default_factory=dict
    )
    shard: Annotated[ShardRecord | None, Field(description="null if the run was not sharded")] = None
    job: Annotated[Text, Field(description="its name in a batch, each of whose jobs counts as a shard")] = ""
    command: Annotated[
        Text, Field(description="the command that repeats a certify, verify or upgrade run; otherwise empty")
    ] = ""
    profile: Annotated[ProfileRecord | None, Field(description="null if the run had no profile")] = None
    selected: Annotated[
        tuple[Text, ...], Field(description="the scenarios and trials that it was to drill; empty: not known")
    ] = ()
    pytest_status: Annotated[int | None, Field(description="the exit status of its session; null: not known")] = None
    daemon_json: Annotated[Text, Field(description="the nodes' daemon.json; empty for Docker's defaults")] = ""

    @property
    def start_timestamp(self) -> float:
        return datetime.fromisoformat(self.started).timestamp()

    @property
    def end_timestamp(self) -> float:
        return self.start_timestamp + self.seconds


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class Verdict:
    """A scenario's verdict on one claim, with the expected and the observed result."""

    claim: Annotated[Text, Field(description="its id, in reports/results/claims.toml or in the user's own file")]
    outcome: Outcome
    expected: Text
    observed: Text
    text: Annotated[Text, Field(description="the claim's text at the time; empty in older records")] = ""


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class Timing:
    """The durations of the consecutive parts of an operation."""

    title: Annotated[Text, Field(description="what was timed: recovery after the restore")]
    parts: Annotated[Mapping[Text, Seconds], Field(description="seconds by part, in order: stop, copy, ..., served")]

    @property
    def seconds(self) -> float:
        return sum(self.parts.values())


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class ScenarioRecord:
    """The result of one scenario, or of one trial of it."""

    name: Annotated[Text, Field(description="the scenario's id and case: restore-one[leader]")]
    title: Text
    trial: Annotated[Positive | None, Field(description="its number where the scenario was repeated")]
    status: Annotated[
        ScenarioStatus, Field(description="broken: the lab or the harness failed, so nothing is said about Docker")
    ]
    reason: Annotated[
        Text, Field(description="first line of why it was skipped, failed or broke; empty when it passed")
    ]
    seconds: Annotated[Seconds, Field(description="the scenario itself, without set-up and tear-down")]
    waited: Annotated[
        Seconds,
        Field(description="seconds spent in node commands and waits, as opposed to harness overhead"),
    ]
    verdicts: tuple[Verdict, ...]
    trial_outcome: Annotated[
        Trial | None,
        Field(description="the observed outcome of a scenario whose result may vary; otherwise null"),
    ]
    lasted: Annotated[
        Seconds, Field(description="the scenario with set-up and tear-down: the boot of a lab, the reset")
    ] = 0.0
    claims: Annotated[
        tuple[Text, ...], Field(description="the claims that it declares, including those without a verdict")
    ] = ()
    procedure: Annotated[
        Text,
        Field(description="the procedure that --procedure gave it; empty where it asks for none, or has its own"),
    ] = ""
    through: Annotated[
        bool | None,
        Field(description="whether it finished and reached all its verdicts; null in older records"),
    ] = None
    engine: Annotated[
        Text,
        Field(description="its Docker version, if different from the run's; for an upgrade, both: 26.1.5 to 28.5.2"),
    ] = ""
    source: Annotated[Text, Field(description="digest of the scenario's source code; empty in older records")] = ""
    times: Annotated[
        tuple[Timing, ...],
        Field(description="its timings, such as a recovery; phases that were not reached are omitted"),
    ] = ()
    host: Annotated[Text, Field(description="which of the run's `hosts` drilled it; empty: it has none")] = ""
    revision: Annotated[int | None, Field(ge=1, description="the scenario's revision; null if it declared none")] = None
    own_mistake: Annotated[bool, Field(description="whether it broke because of its own code, not the lab")] = False

    @property
    def reached_all_verdicts(self) -> bool:
        """Whether the scenario reached all its verdicts. Older records do not say; there, only a pass counts."""
        return self.status == "passed" if self.through is None else self.through


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class StoredRun:
    """A session and its scenarios."""

    run: RunRecord
    scenarios: Annotated[
        tuple[ScenarioRecord, ...], Field(description="in the order in which they ended; one entry per trial")
    ]


RUN_ADAPTER: TypeAdapter[StoredRun] = TypeAdapter(StoredRun)


def new_run_id(started: datetime, provider: str, engine: str) -> str:
    """Return a new run id that sorts by time: `20261124T083000Z-docker-26.1.5-1f0a9c`."""
    return f"{started.astimezone(UTC):%Y%m%dT%H%M%SZ}-{provider}-{engine}-{token_hex(3)}"


def as_json(stored: StoredRun) -> str:
    """Serialize a run as redacted JSON."""
    document = sanitize_json({"schema": SCHEMA, **RUN_ADAPTER.dump_python(stored)})
    # Runs are committed and shared, so they must not contain this computer's state directory.
    text = json.dumps(document, indent=1, ensure_ascii=False)
    return text.replace(f"{locations.state_directory()}/", f"{locations.STATE_DIRECTORY_NAME}/") + "\n"


def write_run(stored: StoredRun, directory: Path) -> Path:
    """Write the redacted run to its own file in `directory` and return the path. Raises OSError."""
    directory.mkdir(parents=True, exist_ok=True)
    path = directory / f"{stored.run.id}.json"
    write_atomically(path, as_json(stored))
    return path


def read_run(path: Path) -> StoredRun:
    """Read a stored run. Raises UsageProblem, naming the file and field, unless it is valid under schema 1."""
    document = _read_json(path)
    if not isinstance(document, dict) or "schema" not in document:
        raise _invalid_run(path, message("it has no `schema`"))
    if document["schema"] != SCHEMA:
        problem = message(
            "{path}: unsupported schema {found}; this version reads schema {schema}",
            path=path,
            found=repr(document["schema"]),
            schema=SCHEMA,
        )
        raise UsageProblem(problem)
    # This reads only required fields, so the validation below names the one that is missing or has the wrong type.
    with suppress(KeyError, TypeError, AttributeError):
        for entry in document["scenarios"]:
            _update_older_scenario(entry)
    try:
        # Validate as JSON: strict models accept a JSON array for a tuple, but not a Python list.
        return RUN_ADAPTER.validate_json(json.dumps(sanitize_json(document)))
    except ValidationError as error:
        raise _invalid_run(path, describe_validation_error(error)) from None


def _read_json(path: Path) -> object:
    try:
        return json.loads(read_run_bytes(path).decode())
    except OSError as error:
        reason = error.strerror or str(error)
        raise UsageProblem(message("{path} cannot be read: {problem}", path=path, problem=reason)) from None
    except UnicodeDecodeError as error:
        lines = error.object[: error.start].decode().split("\n")
        line, column = len(lines), len(lines[-1]) + 1
    except json.JSONDecodeError as error:
        line, column = error.lineno, error.colno
    except RecursionError, ValueError:
        raise _invalid_run(path, message("its JSON is nested too deeply, or has too long a number")) from None
    raise _invalid_run(path, message("it is not valid JSON at line {line}, column {column}", line=line, column=column))


def _update_older_scenario(entry: dict[str, Any]) -> None:
    entry["name"] = current_name(entry["name"])  # the scenario may have been renamed since
    entry.setdefault("lasted", entry["seconds"])  # older records lack the time with set-up and tear-down
    # They lack `through` (all verdicts were reached). It is true if they failed because a claim held
    # unexpectedly, as that was their last verdict. And they name a version change only in their verdicts.
    entry.setdefault("through", True if " held. Expected: " in entry["reason"] else None)
    entry.setdefault("engine", find_version_change(verdict["observed"] for verdict in entry["verdicts"]))


def _invalid_run(path: Path, problem: str) -> UsageProblem:
    return UsageProblem(message("{path} is not a valid stored run: {problem}", path=path, problem=problem))


def check_run_complete(
    records: Iterable[ScenarioRecord], profile: ProfileRecord | None, all_skipped_message: Message
) -> list[Message]:
    """Return a message for each profile requirement not met, or `all_skipped_message` if every scenario was skipped."""
    ran = [record.name for record in records if record.status != "skipped"]
    if not ran:
        return [all_skipped_message]
    return profile.describe_shortfalls(ran) if profile else []


def compute_overhead(scenarios: Sequence[ScenarioRecord]) -> tuple[float, float]:
    """Return the harness's share of the scenarios' total time, and that total in seconds. Both are 0 without time."""
    seconds = sum(scenario.seconds for scenario in scenarios)
    waited = sum(scenario.waited for scenario in scenarios)
    harness_share = 1 - waited / seconds if seconds else 0.0
    return harness_share, seconds
