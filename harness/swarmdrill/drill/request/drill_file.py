"""A user's own drill, `drill.yaml`: how the swarm is backed up and restored, what is to go wrong, what has to be back.

The format is a public interface (docs/certify.md, `drill.schema.json`): a field keeps its meaning.
"""

from collections.abc import Iterator
from enum import StrEnum
from ipaddress import IPv4Network
from pathlib import Path
from typing import Annotated, Literal

from pydantic import BaseModel, ConfigDict, Field, model_validator

from swarmdrill.base.documents.form import as_form
from swarmdrill.base.documents.yaml_file import YamlFile, read_yaml
from swarmdrill.base.messages import said
from swarmdrill.drill.request.fields import Duration, On, Seconds, Text, Where, is_address

_NAME = r"[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?"


class Disaster(StrEnum):
    """What happens to the swarm after the second backup."""

    STACK_REMOVED = "stack-removed"
    SECRETS_REMOVED = "secrets-removed"
    ONE_MANAGER_LOST = "one-manager-lost"
    QUORUM_LOST = "quorum-lost"
    ALL_MANAGERS_LOST = "all-managers-lost"
    NEW_MACHINES = "new-machines"
    BAD_UPDATE = "bad-update"
    SWARM_LEFT = "swarm-left"


class _Part(BaseModel):
    """A field that is not known is a mistake, and what was read is not changed."""

    model_config = ConfigDict(strict=True, extra="forbid", frozen=True, use_attribute_docstrings=True)


class LabWanted(_Part):
    """The machines; the command line wins."""

    managers: int | None = None
    workers: int | None = None
    engine: Text | None = None
    provider: str | None = None
    autolock: bool = False
    """Whether managers are locked: after a restart each asks for the unlock key."""
    address_pool: IPv4Network | None = Field(default=None, strict=False)
    """What overlay networks get their subnets from: `docker swarm init --default-addr-pool`."""
    data_path_port: int | None = Field(default=None, ge=1024, le=49151)
    """The UDP port of overlay networks: `docker swarm init --data-path-port`."""

    @property
    def at_init(self) -> list[str]:
        """The options of `docker swarm init` for what can be said only then."""
        said_so = {"--default-addr-pool": self.address_pool, "--data-path-port": self.data_path_port}
        return [f"{option}={value}" for option, value in said_so.items() if value is not None]


class ClientWanted(_Part):
    """The machine outside of the swarm from which it is managed."""

    packages: list[str] = []
    """Debian packages that it has beside its own, such as ansible-core."""


class StackFile(_Part):
    """A compose file, and the stack's name."""

    name: str = Field(pattern=f"^{_NAME}$")
    file: str


class Login(_Part):
    """A registry that asks for a password; the file has only the name of the variable that holds it."""

    registry: str = Field(pattern=r"^[A-Za-z0-9]\S*$")
    username: str = Field(min_length=1)
    password_env: str = Field(pattern=r"^[A-Za-z_]\w*$")
    """A variable in the environment of `swarmdrill certify`."""


class Step(_Part):
    """A shell line, run as root in /opt/procedure."""

    run: str = Field(min_length=1)
    on: Where = On.MANAGERS.value
    order: Literal["together", "one-by-one", "rolling"] = "together"
    timeout: Seconds = 300.0
    stdin: Text = ""
    allow_failure: bool = False


class Probe(_Part):
    """What shows that users are served: a page asked for from outside, or a command in a container of a service."""

    http: str | None = None
    """An address in which {node} stands for each machine's own."""
    exec: str | None = None
    service: str | None = None
    contains: Text | None = None
    equals: Text | None = None

    @model_validator(mode="after")
    def _is_one(self) -> "Probe":
        if (self.http is None) == (self.exec is None):
            raise ValueError("a probe has either http or exec")
        if (self.exec is None) != (self.service is None):
            raise ValueError("exec needs the service in whose container it runs, and http has none")
        if self.http is not None and not is_address(self.http):
            raise ValueError("http is an address such as http://{node}:8080/")
        if self.contains is not None and self.equals is not None:
            raise ValueError("say contains or equals, not both")
        return self

    @property
    def name(self) -> str:
        """What it is called in reports."""
        return self.http or f"{self.service}: {self.exec}"

    def is_good(self, answer: str) -> bool:
        """Whether an answer is the right one; a line break at its end does not count."""
        if self.equals is not None:
            return answer.rstrip("\n") == self.equals.rstrip("\n")
        return self.contains is None or self.contains in answer


class JudgedBy(_Part):
    """`same`: objects keep their ids, as after a restore. `any`: what is in them decides, as after a re-creation."""

    ids: Literal["same", "any"] = "same"
    stable_for: Duration | None = None
    """How long tasks must stay up after a restore: 10 s or more. Raise it for services that take longer to crash."""


class Targets(_Part):
    """What may be missed at most; one that is not said is not judged."""

    rto: Duration | None = None
    rpo: Duration | None = None
    management_outage: Duration | None = None
    service_outage: Duration | None = None


class Drill(_Part):
    """The whole file."""

    model_config = ConfigDict(
        json_schema_extra={"oneOf": [{"required": ["backup", "restore"]}, {"required": ["procedure"]}]}
    )

    version: Literal[1]
    name: str = Field("a procedure", min_length=1)
    stack: str | None = None
    stacks: list[StackFile] = []
    lab: LabWanted = LabWanted()
    client: ClientWanted = ClientWanted()
    images: list[str] = []
    logins: list[Login] = []
    carry: list[str] = []
    variables: dict[Annotated[str, Field(pattern=r"^[A-Za-z_]\w*$")], Text] = {}
    prepare: list[Step] = []
    procedure: str | None = None
    """A Python class instead of the steps `backup` and `restore`: `file.py:Class`, or its name among the entry points
    `swarmdrill.procedures`."""
    backup: list[Step] = []
    keep: list[Annotated[str, Field(pattern="^/.*[^/.]")]] = []
    restore: list[Step] = []
    disasters: list[Annotated[Disaster, Field(strict=False)]] = Field([Disaster.STACK_REMOVED], min_length=1)
    probes: list[Probe] = []
    judge: JudgedBy = JudgedBy()
    targets: Targets = Targets()

    @model_validator(mode="after")
    def _has_stacks(self) -> "Drill":
        if self.stack is not None and self.stacks:
            raise ValueError("say stack or stacks, not both")
        if self.stack is None and not self.stacks:
            raise ValueError("there is no stack to bring back: say stack: compose.yaml")
        for what, names in (("stacks", [each.name for each in self.stacks]), ("disasters", list(self.disasters))):
            if len(set(names)) < len(names):
                raise ValueError(f"{what} names one twice")
        return self

    @model_validator(mode="after")
    def _has_a_procedure(self) -> "Drill":
        for name, steps in (("backup", self.backup), ("restore", self.restore)):
            if self.procedure is None and not steps:
                raise ValueError(f"{name} is missing")
            if self.procedure is not None and steps:
                raise ValueError(f"say procedure or {name}, not both")
        return self

    @model_validator(mode="after")
    def _can_be_measured(self) -> "Drill":
        if self.targets.service_outage is not None and not self.probes:
            raise ValueError("the target service_outage needs probes")
        return self

    @property
    def all_stacks(self) -> tuple[StackFile, ...]:
        """Every stack; a single one without a name is called `app`."""
        return tuple(self.stacks) or (StackFile(name="app", file=str(self.stack)),)


class ReadDrill:
    """A drill with the file that it was read from, so that what is wrong with it has a line."""

    def __init__(self, file: YamlFile, drill: Drill) -> None:
        self.file, self.drill = file, drill
        self.directory = file.path.parent

    def path(self, named: str) -> Path:
        """A file that the drill names, from its own directory on."""
        return self.directory / named

    def require_files(self) -> None:
        """Raise UsageProblem where a file that it names is not there."""
        for where, named in self._named():
            if not self.path(named).exists():
                raise self.file.problem(where, said("there is no {file}", file=self.path(named)))

    def _named(self) -> Iterator[tuple[tuple[str | int, ...], str]]:
        drill = self.drill
        if drill.stack is not None:
            yield ("stack",), drill.stack
        yield from ((("stacks", number, "file"), each.file) for number, each in enumerate(drill.stacks))
        for name, paths in (("images", drill.images), ("carry", drill.carry)):
            yield from (((name, number), each) for number, each in enumerate(paths))


def read_drill(path: Path) -> ReadDrill:
    """Read a drill and look whether the files are there that it names.

    Raises:
        UsageProblem: with file, line and column of what is wrong.
    """
    file = read_yaml(path)
    if not isinstance(file.data, dict):
        raise file.problem((), said("a drill is a mapping that begins with `version: 1`"))
    found = ReadDrill(file, as_form(file, Drill, _PARTS, _is_text))
    found.require_files()
    return found


_PARTS = (LabWanted, ClientWanted, StackFile, Login, Step, Probe, JudgedBy, Targets)
# What is handed on as text, wherever it stands.
_TEXTS = {"stdin", "contains", "equals", "engine"}


def _is_text(where: tuple[str | int, ...]) -> bool:
    return bool(where) and (where[0] == "variables" or where[-1] in _TEXTS)
