"""Define and read `drill.yaml`: backup and restore steps, disasters and success criteria.

A drill deploys the stacks, takes two backups, causes a disaster, and runs the restore. The format is public
(`drill.schema.json`), so a field never changes its meaning.
"""

import re
import shlex
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from enum import StrEnum
from functools import cached_property, reduce
from ipaddress import IPv4Address, IPv4Network
from operator import attrgetter, getitem
from pathlib import Path
from typing import Annotated, Any, ClassVar, Literal
from urllib.parse import urlsplit

from pydantic import (
    AfterValidator,
    BaseModel,
    ConfigDict,
    Field,
    PrivateAttr,
    WrapValidator,
    field_validator,
    model_validator,
)

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.documents.validation import validate_yaml
from swarmdrill._internal.base.documents.yaml_file import YamlFile, read_yaml
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.redaction import mask_output, mask_passwords
from swarmdrill._internal.lab.machines.isolation import Destination
from swarmdrill._internal.request import carried_files, fields
from swarmdrill._internal.request.accept_entries import validate_accept_entry
from swarmdrill._internal.request.backup_patterns import BackupPatterns
from swarmdrill._internal.request.databases import ListedDatabase
from swarmdrill._internal.request.deployment import ObservedDeployment
from swarmdrill._internal.request.disaster_names import describe_unknown_disaster, find_closest
from swarmdrill._internal.request.entry_labels import LabelledEntry, label_entries
from swarmdrill._internal.request.env_file import read_env_file
from swarmdrill._internal.request.faults import Faults
from swarmdrill._internal.request.fields import MACHINE_NAME, with_pattern_description
from swarmdrill._internal.request.redirects import Redirect
from swarmdrill._internal.request.servers import S3Server, Servers, SftpServer
from swarmdrill._internal.request.shares import ListedShare

_KeyPath = tuple[str | int, ...]  # a place in the file, such as ("stacks", 0, "file")
_Variables = dict[fields.VariableName, fields.Text]
_StackName = Annotated[
    str,
    Field(pattern=r"^[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?$"),
    with_pattern_description("up to 63 letters and digits, with -, _ and dots only in between"),
]
_Attribute = Annotated[
    str,
    Field(pattern=r"^(engine\.labels\..+|node\.(id|ip|platform\.(os|arch)))$"),
    with_pattern_description("engine.labels.NAME, node.id, node.ip, node.platform.os or node.platform.arch"),
]
_Package = Annotated[
    str,
    Field(pattern=r"^[a-z0-9][a-z0-9+.-]*[a-z0-9+]$"),
    with_pattern_description("the lowercase name of one Debian package, without a version, such as restic"),
]
_NodeName = Annotated[
    str,
    Field(pattern=f"^{MACHINE_NAME.pattern}$"),
    with_pattern_description("a lab node such as manager1 or worker1; put your own name for it under its hostname key"),
]
_Registry = Annotated[
    str, Field(pattern=r"^[A-Za-z0-9]\S*$"), with_pattern_description("a host such as registry.example.com")
]
_Header = Annotated[
    str, Field(pattern=r"^[A-Za-z0-9_-]+$"), with_pattern_description("a header name of letters, digits, - and _")
]
_KeptPath = Annotated[
    str,
    Field(pattern=r"^((\.{0,2}|\$.*)/.*[^/.]|[A-Za-z0-9$][A-Za-z0-9_.${}-]*$)"),
    with_pattern_description("an absolute path below /, such as /srv/backup, or a volume or bind mount of the stacks"),
]
_Name = Annotated[str, Field(min_length=1), AfterValidator(fields.to_one_line), AfterValidator(mask_passwords)]
_User = Annotated[fields.Text, AfterValidator(fields.validate_user)]
IMAGE_NAME = re.compile(r"[a-z0-9][a-z0-9._:/-]*(:\w[\w.-]*)?(@sha256:[0-9a-f]{64})?")
_ARCHIVE_SUFFIXES = (".tar", ".tgz", ".gz", ".bz2", ".xz", ".zst")


class Disaster(StrEnum):
    """The built-in disasters, which follow the second backup."""

    STACK_REMOVED = "stack-removed"
    SECRETS_REMOVED = "secrets-removed"
    ONE_MANAGER_LOST = "one-manager-lost"
    QUORUM_LOST = "quorum-lost"
    ALL_MANAGERS_LOST = "all-managers-lost"
    NEW_MACHINES = "new-machines"
    BAD_UPDATE = "bad-update"
    SWARM_LEFT = "swarm-left"
    VOLUMES_LOST = "volumes-lost"
    EVERYTHING_LOST = "everything-lost"
    REGISTRY_LOST = "registry-lost"
    WORKER_LOST = "worker-lost"
    DATA_DAMAGED = "data-damaged"


class CustomName(str):
    """The name of a disaster that a drill defines with steps. Like a `Disaster`, it has a `value`."""

    @property
    def value(self) -> str:
        return str(self)


DisasterName = Disaster | CustomName
# The `prepare` step that `init` writes. It creates nothing in the swarm, so the stacks can be checked without a lab.
CREATE_REPOSITORY = "swarm-backup/backup.sh --init"
# The keys of the lists of steps, except those of restores and disasters.
_STEP_KEYS = (
    *("provision", "prepare", "deploy", "backup", "data.seed", "data.change", "data.traffic"),
    *("upgrade.steps", "upgrade.before", "upgrade.after", "upgrade.rollback"),
)
_CUSTOM_NAME = "[a-z0-9][a-z0-9-]{0,39}"


def _validate_custom_name(name: str) -> str:
    if not re.fullmatch(_CUSTOM_NAME, name):
        raise ValueError("expected up to 40 lowercase letters, digits and hyphens, such as table-dropped")
    if name in list(Disaster) and name != Disaster.DATA_DAMAGED:  # earlier versions left that name to drills
        raise ValueError(f"{name} is a built-in disaster; choose another name")
    return name


def is_node_address(text: str) -> bool:
    try:
        address = IPv4Address(text)
    except ValueError:
        return False
    return not (address.is_loopback or address.is_unspecified or address.is_multicast or address.is_reserved)


def _validate_node_address(text: str) -> str:
    if not is_node_address(text):
        raise ValueError("expected the IPv4 address at which other nodes reach this one, such as 192.0.2.11")
    return text


class _Section(BaseModel):
    """An immutable section that rejects unknown keys."""

    model_config = ConfigDict(strict=True, extra="forbid", frozen=True, use_attribute_docstrings=True)


class NodeSection(_Section):
    """A node's production identity, and its attributes for placement constraints."""

    hostname: fields.Text | None = None
    """The production host that this node represents. The node [gets this name](docs/stacks.md#host-names)."""
    role: Literal["manager", "worker"] | None = None
    """Confirms that host's [role in production](docs/stacks.md#roles), which is otherwise an assumption. It must match
    the node's name."""
    labels: dict[str, fields.Text] = {}
    """Node labels."""
    attributes: dict[_Attribute, fields.Text] = {}
    """Values for constraints on `engine.labels.*`, `node.id`, `node.ip` and `node.platform.*`, emulated with node
    labels."""
    address: Annotated[fields.Text, AfterValidator(_validate_node_address)] | None = None
    """The IPv4 address that this host advertises. Only `verify --drill` gives it to the node."""


class External(_Section):
    """The objects and paths that the stacks expect to exist. The lab creates a substitute for each entry."""

    networks: list[fields.Text] = []
    """Created as attachable overlays."""
    volumes: list[fields.Text] = []
    """Created empty on every node."""
    secrets: list[fields.Text] = []
    """Created with placeholder content."""
    configs: list[fields.Text] = []
    """Created with placeholder content."""
    binds: list[fields.Text] = []
    """Source paths of bind mounts; directories end in `/`. Relative paths are copied with their content."""
    files: list[fields.Text] = []
    """Secret, config and env files that get placeholder content if they are missing."""
    variables: _Variables = {}
    """Placeholders for Compose variables that are not exported."""


class LabSection(_Section):
    """The lab's machines. Command-line options take precedence."""

    managers: int | None = None
    """1, 3, 5 or 7. Normally 3."""
    workers: int | None = None
    """0 to 8. Normally 0."""
    engine: fields.Text | None = None
    """A Docker version from `swarmdrill engines`."""
    provider: str | None = None
    """A [provider](docs/labs.md#nodes-and-providers)."""
    daemon_json: fields.Text | None = None
    """Your [daemon.json](docs/stacks.md#use-your-daemonjson), for every node."""
    autolock: bool = False
    """Require the unlock key after each restart."""
    address_pool: IPv4Network | None = Field(default=None, strict=False)
    """The address pools for overlay networks, as with `docker swarm init --default-addr-pool`."""
    data_path_port: int | None = Field(default=None, ge=1024, le=49151)
    """The UDP port of overlay networks, as with `docker swarm init --data-path-port`."""
    network: Literal["isolated", "open"] | None = None
    """Whether the lab is [isolated](docs/isolation.md). Normally it is."""
    allow: list[str] = []
    """The host names, IPv4 addresses or CIDR blocks that an isolated lab may reach, each with an optional `:PORT`.
    Even an open lab writes only to the [file servers](docs/isolation.md#nfs-and-cifs-volumes) that are named here."""
    packages: list[_Package] = []
    """Debian packages to install on every node."""
    shares: list[ListedShare] = []
    """[Shared storage](docs/shared-storage.md): paths, or [Share](docs/drill-yaml.md#share) entries."""
    nodes: dict[_NodeName, NodeSection] = {}
    """A [Node](docs/drill-yaml.md#node) for each name, such as `worker1`."""
    registry: bool | None = None
    """Pull the stacks' [images](docs/stacks.md#images), as with `--registry`."""
    stand_in: bool = False
    """Run [stand-ins](docs/stacks.md#stand-ins), as with `certify --stand-in`. `upgrade` always runs the real
    images."""
    publish_as_host: bool = False
    """Publish all ports in host mode, for [hosts without IPVS](docs/labs.md#ipvs-and-kernel-modules)."""
    even_managers: bool | None = None
    """Allow an even number of managers."""
    subnet: fields.Text | None = None
    """The lab's network, a /24. Normally a free one is chosen."""
    timeout_scale: float | None = Field(default=None, ge=0.1, le=100)
    """The factor for every timeout, 0.1 to 100."""
    engine_from: fields.Text | None = None
    """The path of the engine's packages or static binaries, instead of `engine`. `upgrade` ignores it."""
    base: fields.Text | None = None
    """The Debian image from which the nodes are built. `upgrade` takes only `--base`."""

    @field_validator("allow")
    @classmethod
    def _validate_allow_entries(cls, entries: list[str]) -> list[str]:
        for each in entries:
            Destination.parse(each)
        return entries

    @model_validator(mode="after")
    def _has_matching_roles(self) -> LabSection:
        for name, node in self.nodes.items():
            if node.role and not name.startswith(node.role):
                raise ValueError(f"{name} cannot be a {node.role}; move its entry to a node such as {node.role}1")
        return self

    @model_validator(mode="after")
    def _names_one_engine(self) -> LabSection:
        if self.engine and self.engine_from:
            raise ValueError("set engine or engine_from, not both")
        return self

    @property
    def share_paths(self) -> list[str]:
        """The shares that production's hosts mount themselves."""
        return [each.path for each in self.shares if each.path]

    @property
    def is_isolated(self) -> bool:
        return self.network != "open"

    @property
    def swarm_init_options(self) -> list[str]:
        """The options that only `docker swarm init` accepts."""
        options = {"--default-addr-pool": self.address_pool, "--data-path-port": self.data_path_port}
        return [f"{option}={value}" for option, value in options.items() if value is not None]


class ClientSection(_Section):
    """The machine outside the swarm from which it is managed."""

    packages: list[_Package] = []
    """Debian packages to install on it, such as `make` or `ansible-core`."""


class StackFile(_Section):
    """A compose file, and the stack's name."""

    name: _StackName
    """The stack's name."""
    file: str
    """Its Compose file."""
    overrides: list[str] = []
    """Further Compose files, merged in order."""


class Login(_Section):
    """A registry login. The file names the variable that holds the password, never the password."""

    registry: _Registry
    """The registry's hostname."""
    username: str = Field(min_length=1)
    """The user name."""
    password_env: fields.VariableName
    """The variable in your environment that holds the password. It appears in no report."""


class Step(_Section, LabelledEntry):
    """A shell command, run as root in /opt/procedure or in a service's task."""

    run: str = Field(default="", min_length=1)
    """A bash command, run as root in `/opt/procedure`. Required without `service`."""
    on: fields.Where = fields.On.MANAGERS.value
    """`managers`, `workers`, `all`, `leader`, `followers`, `any-follower`, `client`, or a node such as `manager1`. In
    traffic, a role such as `leader` is looked up once, when the traffic starts."""
    order: Literal["together", "one-by-one", "rolling"] = "together"
    """`rolling` is `one-by-one` with a wait for all nodes to be ready in between."""
    timeout: fields.Seconds = 300.0
    """Time limit, at most one day."""
    stdin: fields.Text = ""
    """Standard input. Reports omit it."""
    allow_failure: bool = False
    """Only warn. Otherwise a failure or timeout ends a backup on that node, and a restore on all machines."""
    name: _Name | None = None
    """Shown in progress and reports instead of its position, such as `backup.0`. They never show the command."""
    service: str | None = None
    """Run a backup or restore step [in this service](docs/drill-yaml.md#steps-in-services). Without `run`, start the
    service and wait for its exit status. Not with `on`."""
    tty: bool = False
    """Give the command a [terminal](docs/certify.md#a-terminal), as `docker exec -it` needs."""
    user: _User | None = None
    """With `service`: the user that runs the command, such as `www-data` or `33:33`."""
    stdin_file: fields.Text | None = Field(default=None, min_length=1)
    """A file under `carry` to use as standard input. Not with `stdin`."""

    @model_validator(mode="after")
    def _validate_combination(self) -> Step:
        if self.service is not None and "on" in self.model_fields_set:
            raise ValueError("set service or on, not both")
        if not self.run and self.service is None:
            raise ValueError("run is missing")
        if not self.run and (self.stdin or self.tty or self.order != "together"):
            raise ValueError("stdin, tty and order need run")
        if not self.run and (self.user or self.stdin_file):
            raise ValueError("user and stdin_file need run")
        if self.user and self.service is None:
            raise ValueError("user needs service; on a node, start the command with runuser")
        if self.stdin and self.stdin_file:
            raise ValueError("set stdin or stdin_file, not both")
        return self


class DeployStep(Step):
    """A step of the user's own deployment."""

    on: fields.Where = "manager1"
    """As for a [step](docs/drill-yaml.md#step). Write `client` for a script that reaches the nodes over ssh."""
    timeout: fields.Seconds = 600.0
    """Time limit, at most one day."""


class NodeStep(Step):
    """A step before or after the upgrade of one node, whose name is in UPGRADE_NODE."""

    on: fields.UpgradeWhere = fields.UpgradeTarget.NODE.value
    """`node` (the one being upgraded), `other-manager`, or any target of a [step](docs/drill-yaml.md#step)."""
    allow_failure: bool = False
    """Ignore a failure. Otherwise a failure or timeout ends the rehearsal with NO-GO."""


class UpgradeProcedureStep(Step):
    """A step of the whole upgrade procedure, which runs once."""

    timeout: fields.Seconds = 3600.0
    """Time limit, at most one day."""
    allow_failure: bool = False
    """Ignore a failure. Otherwise a failure or timeout ends the rehearsal with NO-GO."""


class UpgradeSection(_Section):
    """The operator's own upgrade procedure, and its limits. Only `swarmdrill upgrade` uses it."""

    packages: Literal["docker-ce", "docker.io"] | None = None
    """The packages that production has now: Docker's own, or the distribution's. `steps` and `rollback` need it, unless
    `--from` implies it."""
    steps: list[UpgradeProcedureStep] = []
    """[The whole procedure](docs/drill-yaml.md#upgrade-steps), including the installation, which apt offers. Not with
    `before`, `reboot` or `after`."""
    before: list[NodeStep] = []
    """The short form, for each node in turn: runs before the lab installs the packages on the node."""
    reboot: bool = False
    """Reboot the node after the installation, instead of restarting Docker."""
    after: list[NodeStep] = []
    """Runs after that restart or reboot."""
    rollback: list[UpgradeProcedureStep] = []
    """Your whole rollback, including the installation. It runs after the upgrade, and is judged by the same rules and
    limits. By default, the lab downgrades all nodes at once."""
    window: bool = False
    """The procedure runs in a maintenance window, so it may stop all managers, or remove and redeploy a stack."""
    max_outage: fields.Duration | None = None
    """NO-GO if no node answers a probe for longer than this. `--max-outage` overrides it."""
    max_failed: int | None = Field(default=None, ge=0)
    """NO-GO if more requests fail. `--max-failed` overrides it."""

    @model_validator(mode="after")
    def _has_one_form(self) -> UpgradeSection:
        if self.steps and (self.before or self.reboot or self.after):
            raise ValueError("steps is the whole procedure; remove before, reboot and after")
        return self

    @property
    def has_procedure(self) -> bool:
        return bool(self.steps or self.before or self.reboot or self.after)

    @property
    def installs_packages(self) -> bool:
        """Whether the operator's steps install Docker themselves."""
        return bool(self.steps or self.rollback)


class Probe(_Section, LabelledEntry):
    """A test that the application works: a request from outside, or a command in a service's container."""

    http: fields.ProbeAddress | None = None
    """A URL requested from outside; `{node}` is each node's address. HTTPS certificates are not verified. Set this,
    `tcp` or `exec`."""
    exec: str | None = None
    """A command run in a container of `service`."""
    service: str | None = None
    """The service for `exec`."""
    contains: fields.Text | None = None
    """Text that the response must contain."""
    equals: fields.Text | None = None
    """The exact response, ignoring trailing newlines. Not with `contains`."""
    tcp: fields.ProbeAddress | None = None
    """An address that must accept a connection, such as `{node}:5432`."""
    status: fields.Status = None
    """The required HTTP status, or `baseline` for the one seen before the first backup, which is never a 5xx. By
    default, any below 400."""
    headers: dict[_Header, fields.Text] = {}
    """Request headers. `Host` also sets the TLS server name."""
    test_only: bool = False
    """It depends on the test data, so `verify --drill` skips it."""
    given_name: _Name | None = Field(default=None, alias="name")
    """Shown in reports instead of its position, such as `probes.0`. They never show the URL or the command."""

    def __hash__(self) -> int:
        return hash((self.url, self.service, self.exec))

    @model_validator(mode="after")
    def _validate_combination(self) -> Probe:
        if sum(each is not None for each in (self.http, self.tcp, self.exec)) != 1:
            raise ValueError("a probe needs exactly one of http, tcp and exec")
        is_tcp_address = re.fullmatch(r"[^/]+:\d+", self.tcp or "") and fields.is_probe_url(f"http://{self.tcp}")
        if self.tcp is not None and not is_tcp_address:
            raise ValueError("tcp must be an address such as {node}:5432")
        if self.tcp and (self.contains, self.equals) != (None, None):
            raise ValueError("a tcp probe reads no content; remove contains and equals")
        if self.http is None and (self.status or self.headers):
            raise ValueError("status and headers need http")
        if not all(value.isascii() and value.isprintable() for value in self.headers.values()):
            raise ValueError("header values must be printable ASCII")
        if (self.exec is None) != (self.service is None):
            raise ValueError("exec and service must be set together")
        if self.http is not None and not fields.is_probe_url(self.http):
            raise ValueError("http must be a URL such as http://{node}:8080/")
        if self.contains is not None and self.equals is not None:
            raise ValueError("set contains or equals, not both")
        return self

    @property
    def name(self) -> str:
        """The probe's label in reports: its name, or else its position with its service or port."""
        if self.given_name:
            return mask_output(self.given_name)
        address = urlsplit(self.url.replace("{node}", "node"))
        target = self.service or f"port {address.port or (443 if address.scheme == 'https' else 80)}"
        return f"{self.position or 'probe'} ({target})"

    @property
    def url(self) -> str:
        """The address that the client connects to; empty for a command."""
        return f"tcp://{self.tcp}" if self.tcp else self.http or ""

    def accepts_response(self, response: str) -> bool:
        """Whether a response matches, ignoring a trailing newline."""
        if self.equals is not None:
            return response.rstrip("\n") == self.equals.rstrip("\n")
        return self.contains is None or self.contains in response


def _require_plain_words(command: str) -> None:
    if not re.fullmatch(r"[\w@%+=:,./ -]+", command.strip()):
        raise ValueError("with shell: false, a command can have no quotes, pipes, wildcards or other shell syntax")


class DataStep(Step):
    """A step that writes test data, on nodes or in a container."""

    run: str = Field(min_length=1)
    """The command. Reports omit it and its output."""
    allow_failure: bool = False
    """Continue after a failure. Otherwise the drill exits 2."""
    service: str | None = None
    """Run it with `sh` in one container of this service. Not with `on`."""
    shell: bool = True
    """`false` splits the command at its spaces, for an image without `sh`."""

    @model_validator(mode="after")
    def _can_run_without_shell(self) -> DataStep:
        if not self.shell:
            _require_plain_words(self.run.replace("$BACKUP", "1"))
        return self

    @property
    def container_command(self) -> str:
        """The end of the `docker exec` line for the node's shell."""
        return shlex.join(["sh", "-c", self.run]) if self.shell else self.run.strip()


class TrafficStep(DataStep):
    """One action of a user, which is repeated independently of the other steps."""

    run: str = Field(min_length=1)
    """One action of a user. It must succeed once before the first backup. Reports omit it and its output."""
    order: Literal["together", "one-by-one", "rolling"] = "together"
    """Only `together`: each machine repeats the step on its own."""
    allow_failure: bool = False
    """Only `false`: failures during an outage are expected anyway."""
    service: str | None = None
    """Run it with `sh` in one container of this service, on each node that has one. Not with `on`."""
    timeout: fields.Seconds = 30.0
    """Time limit for one run."""
    pause: fields.Duration = 1.0
    """The time from the end of one run to the start of the next."""

    @model_validator(mode="after")
    def _has_no_options_of_a_sequence(self) -> TrafficStep:
        if self.allow_failure:
            raise ValueError("remove allow_failure; traffic may fail during an outage, but must work before the backup")
        if self.order != "together":
            raise ValueError("remove order; each machine repeats its traffic on its own")
        return self


class Query(_Section):
    """A command in a service's container whose output must survive."""

    service: str
    """The service in whose containers it runs: in every task that has its own copy of the data."""
    exec: str = Field(min_length=1)
    """A `sh` command that prints the same for the same data."""
    volume: fields.Text | None = None
    """The volume or bind mount that holds that data, or its path in the container. Optional if the service has only
    one."""
    min: float | None = Field(default=None, allow_inf_nan=False)
    """For a real backup: the least number that it may print. `certify` and `upgrade` ignore it."""
    max_age: fields.Duration | None = None
    """For a real backup: the greatest age of the time that it prints, in ISO 8601 or epoch seconds. `certify` and
    `upgrade` ignore it."""
    name: _Name | None = None
    """Shown in reports instead of its position."""
    shell: bool = True
    """`false` splits the command at its spaces, for an image without `sh`."""
    test_only: bool = False
    """It depends on the test data, so `verify --drill` skips it."""

    @model_validator(mode="after")
    def _can_run_without_shell(self) -> Query:
        if not self.shell:
            _require_plain_words(self.exec)
        return self

    @property
    def container_command(self) -> str:
        """The end of the `docker exec` line for the node's shell. It reads `exec` from stdin, to keep it private."""
        return 'sh -c "$(cat)"' if self.shell else "$(cat)"

    @model_validator(mode="after")
    def _has_one_expectation(self) -> Query:
        if self.min is not None and self.max_age is not None:
            raise ValueError("a query prints a number or a time; use one query for min and another for max_age")
        if self.test_only and (self.min, self.max_age) != (None, None):
            raise ValueError("min and max_age are for real backups, which test_only skips; remove one or the other")
        return self


class OneStepDisaster(DataStep):
    """A disaster that one step causes."""

    name: Annotated[str, AfterValidator(_validate_custom_name)] = "custom"
    restore: list[Step] = []

    @property
    def steps(self) -> list[DataStep]:
        return [self]


class CustomDisaster(_Section):
    """A disaster that several steps cause."""

    name: Annotated[str, AfterValidator(_validate_custom_name)] = "custom"
    """The disaster's name, for `--disaster` and reports."""
    steps: list[DataStep] = Field(min_length=1)
    """Steps like those of [`seed`](docs/drill-yaml.md#seed). For one step, write its keys directly beside `name`."""
    restore: list[Step] = []
    """The restore after this disaster, instead of the drill's."""


class BuiltInDisaster(_Section):
    """A built-in disaster with its own restore, or with the machine that it destroys."""

    name: Disaster = Field(strict=False)
    """The [disaster](docs/drill-yaml.md#disasters). A drill can list each one once."""
    on: str | None = Field(default=None, pattern=f"^{MACHINE_NAME.pattern}$")
    """For `one-manager-lost` and `worker-lost`: the machine that it destroys, such as `manager1`."""
    restore: list[Step] = []
    """The restore after this disaster, instead of the drill's."""


_ListedDisaster = Disaster | BuiltInDisaster | OneStepDisaster | CustomDisaster
_VICTIM_ROLES = {Disaster.ONE_MANAGER_LOST: "manager", Disaster.WORKER_LOST: "worker"}


def _parse_built_in_disaster(entry: dict[str, object]) -> BuiltInDisaster:
    name, victim = Disaster(str(entry["name"])), entry.get("on")
    role = _VICTIM_ROLES.get(name)
    if "on" not in entry:
        return BuiltInDisaster.model_validate(entry)
    if role is None:
        raise ValueError(f"remove on from {name}; only {' and '.join(_VICTIM_ROLES)} can name a machine")
    if not (isinstance(victim, str) and MACHINE_NAME.fullmatch(victim) and victim.startswith(role)):
        raise ValueError(f"{name} destroys one {role}; give its name in the lab, as in {{name: {name}, on: {role}1}}")
    return BuiltInDisaster.model_validate(entry)


def _parse_disaster(value: object, _: object) -> _ListedDisaster:
    """Validate only the form that was written, so that an error does not list the other forms."""
    if isinstance(value, BuiltInDisaster | OneStepDisaster | CustomDisaster):
        return value
    if isinstance(value, dict) and not {"run", "steps"} & value.keys():
        if value.get("name") in list(Disaster):
            return _parse_built_in_disaster(value)
        if meant := find_closest(str(value.get("name")), list(Disaster)):
            raise ValueError(f"run is missing; or did you mean the built-in disaster {meant}?")
    if isinstance(value, dict) and "steps" in value and ("run" in value or not value["steps"]):
        raise ValueError("set either run, or steps with at least one step")
    if isinstance(value, dict):
        return CustomDisaster.model_validate(value) if "steps" in value else OneStepDisaster.model_validate(value)
    if value not in list(Disaster):
        raise ValueError(describe_unknown_disaster(str(value), list(Disaster)))
    return Disaster(str(value))


def _name_of(disaster: _ListedDisaster) -> DisasterName:
    if isinstance(disaster, Disaster):
        return disaster
    return disaster.name if isinstance(disaster, BuiltInDisaster) else CustomName(disaster.name)


class Data(_Section):
    """The data that must survive."""

    volumes: list[fields.Text] = []
    """Volumes whose files must survive, by Compose key, `STACK_KEY` or Docker's name. An anonymous one is
    `SERVICE:/path`."""
    binds: list[fields.Text] = []
    """Source paths of bind mounts whose files must survive. The lab never puts their files back."""
    databases: list[ListedDatabase] = []
    """[Databases to write to and check](docs/databases.md): each a service's name, or a
    [mapping](docs/drill-yaml.md#database)."""
    queries: list[Query] = []
    """Commands whose output must survive."""
    seed: list[DataStep] = []
    """Writes test data once, after the deployment. `verify --drill` ignores it."""
    change: list[DataStep] = []
    """Alters the data before each backup. `BACKUP` holds the backup's number. `certify` runs it once more after a
    disaster's restore, and `verify --drill` ignores it."""
    exclude: list[fields.Text] = []
    """Volumes, bind mounts and images that need no backup. Such a store is not compared, but disasters still destroy
    it. If a query names it as its `volume`, only that query judges it."""
    ignore: list[fields.FilePattern] = []
    """Files and directories that are not compared, as patterns for a name or a path in the volume."""
    traffic: list[TrafficStep] = []
    """Steps that repeat from the seed until the disaster, as users would. They are tried again after the restore
    of a disaster or of an upgrade's rollback. `verify --drill` ignores them."""
    accept_unproven: list[Annotated[fields.Text, AfterValidator(fields.to_one_line)]] = []
    """The stores, databases, queries and traffic steps that may pass [without proof](docs/data.md#data-not-proven).
    Lost data still fails, and so does a real backup that is too old."""
    may_shrink: list[fields.Text] = []
    """For a real backup: the stores and databases that [shrink by nature](docs/verify.md#compare-with-earlier-nights),
    such as a queue. Their size is not judged, but their tables must not vanish."""
    backup_files: dict[fields.Text, BackupPatterns] = {}
    """For a real backup: one or more patterns for the files of each volume, bind mount or database, whose newest match
    [must be recent](docs/real-backups.md#check-that-every-part-is-recent). `certify` and `upgrade` ignore them."""
    any_age: list[fields.Text] = []
    """For a real backup: the volumes, bind mounts and databases whose age is not checked, and whose contents may stand
    still. All other checks remain."""

    @property
    def traffic_names(self) -> list[str]:
        return [each.name or f"data.traffic.{number}" for number, each in enumerate(self.traffic)]

    @property
    def query_names(self) -> list[str]:
        return [each.name or f"data.queries.{number}" for number, each in enumerate(self.queries)]

    @model_validator(mode="after")
    def _has_no_duplicates(self) -> Data:
        databases = [f"{each.service} {each.sqlite or ''}".strip() for each in self.databases]
        for key, names in (("queries", self.query_names), ("databases", databases)):
            if repeated := [name for name, number in Counter(names).items() if number > 1]:
                raise ValueError(f"{key} has a duplicate entry: {repeated[0]}")
        return self


class JudgeSection(_Section):
    """The rules of the comparison. With `ids: same`, objects must keep their ids. With `any`, only content counts."""

    ids: Literal["same", "any"] = "same"
    """`any` accepts recreated objects with the same content and new IDs. `upgrade` applies it only to your own steps:
    the lab's upgrade and rollback must keep every ID. For `verify --drill`, it helps to decide
    [where the restore starts](docs/real-backups.md#where-the-restore-starts), and whether the backup holds the
    managers' state."""
    stable_for: fields.Duration | None = None
    """The time that a task must stay up to count as stable. The default is 10 s after a restore or an upgrade, and 2 s
    after a backup. You can only raise it: do so for services that take longer to crash, and for slow one-shot tasks."""
    allow_failing: list[fields.Text] = []
    """[Services that are expected to fail](docs/drills.md#a-service-that-never-runs) in the lab. Without this, a
    service that never runs stops `certify` and `upgrade`, and keeps `verify --drill` from passing."""
    accept: list[Annotated[str, AfterValidator(validate_accept_entry)]] = []
    """Fields that the procedure may change, such as `service/dump replicas`. A field is `replicas`, `labels`, or a path
    as a finding prints it, such as `Mounts[0].Source` or `Env.SITE_URL`. The swarm's own fields belong to `cluster`.
    An entry can also [accept a loss](docs/drills.md#accept-a-loss), as in `directory-missing uploads`.
    It applies to `certify` and `upgrade`; `verify --drill` has no earlier state to compare with."""


class Targets(_Section):
    """Limits on recovery time, data loss and outages. An omitted target is not checked."""

    rto: fields.Duration | None = None
    """Time from the first restore step until the probes stay healthy and the destroyed data is back."""
    rpo: fields.Duration | None = None
    """Age of the restored swarm state. It does not apply to volumes or databases."""
    management_outage: fields.Duration | None = None
    """Longest time without a leader or a quorum during a backup."""
    service_outage: fields.Duration | None = None
    """Longest period of degraded service, including outages, during a backup. Needs `probes`."""


class Drill(_Section):
    """The whole file."""

    model_config = ConfigDict(
        json_schema_extra={
            "patternProperties": {"^x-": {}},
            "oneOf": [
                {"required": ["backup"], "anyOf": [{"required": ["restore"]}, {"required": ["disasters"]}]},
                {"required": ["procedure"]},
                {"required": ["upgrade"], "properties": dict.fromkeys(("backup", "restore", "procedure"), False)},
            ],
        }
    )

    version: fields.DrillVersion
    """The file's format. Write 2; 1 means the same."""
    name: _Name = "a procedure"
    """Identifies the drill in certificates."""
    deploy: list[DeployStep] = []
    """[Your own deploy command](docs/deploy.md), from which the lab learns the stacks, their data and their ports. Set
    this, `stack` or `stacks`."""
    stack: str | None = None
    """A Compose file, which the lab deploys as the stack `app`."""
    stacks: list[StackFile] = []
    """Several named stacks."""
    lab: LabSection = LabSection()
    """The swarm to create. Command-line options take precedence."""
    client: ClientSection = ClientSection()
    """The machine outside the swarm that deploys the stacks."""
    servers: Servers = Servers()
    """A [registry and backup targets](docs/isolation.md#servers-in-the-lab) inside the lab."""
    redirect: dict[str, Redirect] = {}
    """A [Redirect](docs/drill-yaml.md#redirect) for each service that must write to the lab instead of its real
    destination."""
    images: list[str] = []  # names of images, or paths of archives (`docker save`), to load on the nodes
    """Images that your scripts pass to `docker run`: names of images on this host, or `docker save` archives. With
    `--registry`, the host pulls those that it lacks."""
    logins: list[Login] = []
    """Registry credentials, for `--registry`. The host pulls with them. In an open lab, the client also logs in after
    `prepare`."""
    carry: list[str] = []  # files and directories, such as scripts, to copy to /opt/procedure on the machines
    """Files and directories to copy to `/opt/procedure` on every machine. `.` is the drill's directory without what git
    ignores. With `deploy`, they are added to [the files that git tracks](docs/deploy.md#which-files-the-lab-gets)."""
    variables: _Variables = {}
    """Environment for steps and Compose interpolation."""
    env_file: str | None = Field(default=None, min_length=1)
    """A [file of variables](docs/certify.md#variables), such as `.env`, for the same purposes. `variables` takes
    precedence."""
    external: External = External()
    """What the stacks [expect to exist](docs/stacks.md#what-init-derives)."""
    provision: list[Step] = []
    """Sets up machines: runs before `prepare`, and again on replacement machines."""
    prepare: list[Step] = []  # steps that run once, before the stacks are deployed
    """Runs once, before the stacks are deployed."""
    procedure: str | None = None
    """A [Python class](docs/drill-yaml.md#python-procedures) instead of `backup` and `restore`: `file.py:Class`, or the
    name of an entry point."""
    backup: list[Step] = []
    """Your backup. Required without `procedure`, except by `upgrade`."""
    keep: list[_KeptPath] = []
    """The absolute paths and [mounts](docs/certify.md#where-the-backup-is-stored) that the backup writes to. A
    disaster that destroys their disk destroys them too. A path that ends in `/` is a directory that exists beforehand,
    and is empty on a replacement. Leave the slash off for a file, or if your script must create the directory."""
    copied_off: bool = False
    """Production copies the `keep` paths off their node or share, so the lab [puts them
    back](docs/certify.md#where-the-backup-is-stored) before the restore."""
    restore: list[Step] = []
    """Your restore, for each disaster that has none of its own. Required without `procedure`, except by `upgrade`."""
    verify_starts_on: Literal["bare-nodes", "deployed-stacks"] | None = None
    """[Where the restore of a real backup starts](docs/real-backups.md#where-the-restore-starts). Without it, the
    disasters decide. Only `verify --drill` uses it."""
    disasters: list[Annotated[_ListedDisaster, WrapValidator(_parse_disaster)]] = Field(
        [Disaster.STACK_REMOVED], min_length=1
    )
    """[Built-in disasters](docs/drill-yaml.md#disasters), each a name or a [mapping](docs/drill-yaml.md#disaster), or
    [your own](docs/drill-yaml.md#custom). Each runs in its own lab."""
    strict: bool = False
    """Return nothing from a lost disk, not even configuration files, as
    [`--strict`](docs/data.md#assumptions-and-strict-mode) does."""
    probes: list[Probe] = []
    """Checks that users are served."""
    judge: JudgeSection = JudgeSection()
    """How objects are compared."""
    targets: Targets = Targets()
    """Limits that fail the drill when exceeded."""
    data: Data = Data()
    """The [data](docs/data.md) that must survive."""
    faults: Faults = []
    """The [faults](docs/faults.md) to cause during a backup, or `all`."""
    trials: int = Field(default=1, ge=1, le=1000)
    """The number of trials per disaster. `--trials` takes precedence."""
    rounds: int = Field(default=1, ge=1, le=10)
    """How often a trial goes through backup, disaster and restore. Each further round [starts on the restored
    swarm](docs/data.md#back-up-the-restored-swarm)."""
    upgrade: UpgradeSection = UpgradeSection()
    """[Your own procedure](docs/upgrade.md#rehearse-your-own-procedure) and its limits. Only `swarmdrill upgrade` uses
    it."""

    _needs_backup: ClassVar = True
    _env_file_variables: Mapping[str, str] = PrivateAttr(default_factory=dict)  # private, so that no dump has them
    _deployment: ObservedDeployment | None = PrivateAttr(default=None)

    @model_validator(mode="before")
    @classmethod
    def _without_extensions(cls, data: object) -> object:
        """Ignore top-level `x-` keys, which hold YAML anchors as they do in Compose."""
        if isinstance(data, dict):
            return {key: each for key, each in data.items() if not str(key).startswith("x-")}
        return data

    @field_validator("provision", "prepare", "deploy")
    @classmethod
    def _runs_outside_services(cls, steps: list[Step]) -> list[Step]:
        if any(step.service is not None for step in steps):
            raise ValueError("these steps run before any service exists; move a step with service to data.seed")
        return steps

    @model_validator(mode="after")
    def _has_stacks(self) -> Drill:
        if self.stack is not None and self.stacks:
            raise ValueError("set stack or stacks, not both")
        if self.deploy and self.all_stacks:
            raise ValueError("set deploy or stacks, not both: the lab learns the stacks from what deploy deploys")
        if not self.deploy and not self.all_stacks:
            raise ValueError("no stack is named; add stack: compose.yaml, or your deploy command under deploy")
        if twice := [each for each in self.victims if self.disaster_names.count(each) > 1]:
            raise ValueError(f"disasters lists {twice[0]} twice; to lose another machine, use a second drill file")
        names_by_key = {"stacks": [each.name for each in self.stacks], "disasters": [*map(str, self.disaster_names)]}
        for key, names in names_by_key.items():
            if repeated := [each for each in names if names.count(each) > 1]:
                raise ValueError(f"{key} has a duplicate entry: {repeated[0]}; give each its own name")
        return self

    @model_validator(mode="after")
    def _has_a_procedure(self) -> Drill:
        if not self.has_backup and not self._needs_backup:
            return self
        if not self.has_backup and self.upgrade.has_procedure:
            raise ValueError("backup is missing; without it, only `swarmdrill upgrade` can use this drill")
        for name, steps in (("backup", self.backup), ("restore", self.all_restore_steps)):
            if self.procedure is None and not steps:
                raise ValueError(f"{name} is missing")
            if self.procedure is not None and steps:
                raise ValueError(f"set procedure or {name}, not both")
        for disaster in () if self.procedure else self.disaster_names:
            if not self.restore_after(disaster):
                raise ValueError(f"{disaster.value} has no restore; give it one, or add restore at the top level")
        return self

    @model_validator(mode="after")
    def _requires_probes_for_outage_target(self) -> Drill:
        if self.targets.service_outage is not None and not self.probes:
            raise ValueError("the target service_outage needs probes")
        return self

    @model_validator(mode="after")
    def _renames_machines_once(self) -> Drill:
        if self.rounds > 1 and Disaster.NEW_MACHINES in self.disasters:
            raise ValueError("new-machines cannot be repeated; use all-managers-lost, or remove rounds")
        return self

    def with_env_file_variables(self, variables: Mapping[str, str]) -> Drill:
        drill = self.model_copy()
        drill._env_file_variables = variables
        return drill

    def with_deployment(self, deployment: ObservedDeployment) -> Drill:
        drill = self.model_copy()
        drill._deployment = deployment
        return drill

    @property
    def deployment(self) -> ObservedDeployment | None:
        """The stacks and ports that the first lab found after the `deploy` steps; None before that lab."""
        return self._deployment

    @property
    def has_unknown_stacks(self) -> bool:
        return bool(self.deploy) and self._deployment is None

    @property
    def stack_names(self) -> list[str]:
        """The names of the stacks that the `deploy` steps are known to deploy, and of those that the lab deploys."""
        deployed = self._deployment.stacks if self._deployment else ()
        return [*deployed, *(stack.name for stack in self.all_stacks)]

    def has_all_stacks(self, stacks: Collection[str]) -> bool:
        """Return whether these are all of the drill's stacks, so that a check can rely on what they lack."""
        return not self.has_unknown_stacks and len(stacks) == len(self.stack_names)

    def restore_after(self, disaster: DisasterName) -> list[Step]:
        """Return the disaster's own restore, or else the drill's."""
        for entry in self.disasters:
            if not isinstance(entry, Disaster) and _name_of(entry) == disaster and entry.restore:
                return entry.restore
        return self.restore

    @property
    def restores(self) -> dict[_KeyPath, list[Step]]:
        """The drill's restore and those of its disasters, by their places in the file."""
        restores: dict[_KeyPath, list[Step]] = {("restore",): self.restore}
        for number, entry in enumerate(self.disasters):
            if not isinstance(entry, Disaster):
                restores["disasters", number, "restore"] = entry.restore
        return restores

    @property
    def all_restore_steps(self) -> list[Step]:
        return [step for steps in self.restores.values() for step in steps]

    @property
    def step_lists(self) -> dict[_KeyPath, Sequence[Step]]:
        """Every list of steps, by its place in the file."""
        lists: dict[_KeyPath, Sequence[Step]] = {tuple(key.split(".")): attrgetter(key)(self) for key in _STEP_KEYS}
        lists.update(self.restores)
        for number, name in enumerate(self.disaster_names):
            lists["disasters", number, "steps"] = self.custom_disasters.get(name, ())
        return lists

    @property
    def env_file_variables(self) -> Mapping[str, str]:
        """The content of `env_file`."""
        return self._env_file_variables

    @property
    def all_variables(self) -> dict[str, str]:
        """The variables that the drill sets, in `env_file` or under `variables`."""
        return {**self._env_file_variables, **self.variables}

    @property
    def has_backup(self) -> bool:
        return bool(self.backup or self.all_restore_steps) or self.procedure is not None

    @property
    def keep_directories(self) -> list[str]:
        """The `keep` paths that exist before the first backup."""
        return [path for path in self.keep if path.startswith("/") and path.endswith("/")]

    @property
    def returns_backup(self) -> bool:
        """Whether the lab puts back the `keep` paths after a disaster."""
        return bool(self.keep) and self.copied_off and not self.strict

    @property
    def disaster_names(self) -> list[DisasterName]:
        return [_name_of(each) for each in self.disasters]

    @property
    def victims(self) -> dict[DisasterName, str]:
        """The machine to destroy, for each disaster that has a fixed one."""
        victims: dict[DisasterName, str] = {}
        for each in self.disasters:
            if isinstance(each, BuiltInDisaster) and each.on:
                victims[each.name] = each.on
            elif _name_of(each) is Disaster.ONE_MANAGER_LOST:
                victims[Disaster.ONE_MANAGER_LOST] = "manager1"  # scripts often rely on it
        return victims

    @property
    def custom_disasters(self) -> dict[str, list[DataStep]]:
        """The steps of each custom disaster, by name."""
        return {each.name: each.steps for each in self.disasters if isinstance(each, OneStepDisaster | CustomDisaster)}

    @property
    def has_setup_steps(self) -> bool:
        """Whether `provision`, `prepare` or `deploy` steps may create what the stacks need."""
        commands = (re.sub(r"(^|\s)#.*", "", step.run) for step in (*self.provision, *self.prepare, *self.deploy))
        return any(command.strip() != CREATE_REPOSITORY for command in commands)

    @property
    def all_stacks(self) -> tuple[StackFile, ...]:
        """Every stack file that the lab deploys itself; a single one without a name is called `app`."""
        return tuple(self.stacks) if self.stack is None else (StackFile(name="app", file=self.stack),)


class UpgradeDrill(Drill):
    """The file as `swarmdrill upgrade` reads it, which has a backup of its own."""

    _needs_backup: ClassVar = False


class LoadedDrill:
    """A drill with its source file, so that errors can name a line."""

    is_generated = False  # if so, the user has no drill file to edit

    def __init__(self, file: YamlFile, spec: Drill, kept_volumes: Mapping[str, str] | None = None) -> None:
        self.file, self.spec = file, spec
        self.directory = file.path.parent
        self.kept_volumes = kept_volumes or {}  # by the path that has replaced each under `keep`

    def with_spec(self, spec: Drill) -> LoadedDrill:
        return type(self)(self.file, spec, self.kept_volumes)

    def for_disaster(self, disaster: DisasterName) -> LoadedDrill:
        """Return the drill whose `restore` is the one for this disaster."""
        return self.with_spec(self.spec.model_copy(update={"restore": self.spec.restore_after(disaster)}))

    @cached_property
    def carried(self) -> carried_files.Carried:
        """The files that the machines get in /opt/procedure. Raises UsageProblem."""
        named = carried_files.list_entries(self.spec.carry, self.directory)
        if not self.spec.deploy:
            return named
        commands = [step.run for steps in self.spec.step_lists.values() for step in steps if not step.service]
        scripts = carried_files.list_named_scripts(commands, self.directory)
        return {**scripts, **carried_files.list_tracked(self.directory), **named}

    @property
    def mount_directory(self) -> Path:
        """The directory on the nodes that a relative path of a bind mount, such as ./uploads, refers to."""
        return Path(carried_files.PROCEDURE_DIRECTORY) if self.spec.deploy else self.directory

    @property
    def has_other_services(self) -> bool:
        """Whether the swarm may run services that are in none of the stacks."""
        return self.spec.has_setup_steps

    @property
    def needs_isolation(self) -> bool:
        """Whether the lab must be isolated. The drills that come with swarmdrill also run where it cannot be."""
        if self.spec.lab.network is None:
            return not self.file.path.is_relative_to(locations.PACKAGE_DIRECTORY)
        return self.spec.lab.is_isolated

    @property
    def image_names(self) -> list[str]:
        """The entries of `images` that name an image. A file takes precedence."""
        names = (each for each in self.spec.images if IMAGE_NAME.fullmatch(each))
        return [
            each for each in names if not each.endswith(_ARCHIVE_SUFFIXES) and not self.resolve_path(each).is_file()
        ]

    @property
    def image_archives(self) -> list[Path]:
        names = self.image_names
        return [self.resolve_path(each) for each in self.spec.images if each not in names]

    def resolve_path(self, relative_path: str) -> Path:
        return self.directory / relative_path

    def private_files(self) -> Iterator[Path]:
        """Yield the env file, which may hold passwords."""
        if self.spec.env_file:
            yield self.resolve_path(self.spec.env_file)

    def require_files(self) -> None:
        problems = []
        for key_path, entry in self._referenced_files():
            path = self.resolve_path(entry)
            if not path.exists():
                problems.append(self.file.error_at(key_path, message("there is no {file}", file=path)).message)
        if problems:
            raise UsageProblem(message("{lines:lines}", lines=problems))

    def _referenced_files(self) -> Iterator[tuple[_KeyPath, str]]:
        drill = self.spec
        if drill.stack is not None:
            yield ("stack",), drill.stack
        if drill.env_file:
            yield ("env_file",), drill.env_file
        for number, stack in enumerate(drill.stacks):
            yield ("stacks", number, "file"), stack.file
        for number, stack in enumerate(drill.stacks):
            for index, override in enumerate(stack.overrides):
                yield ("stacks", number, "overrides", index), override
        for key, paths in (("images", drill.images), ("carry", drill.carry)):
            for index, path in enumerate(paths):
                if key == "carry" or path not in self.image_names:
                    yield (key, index), path


def read_drill(path: Path, *, check_files: bool = True, model: type[Drill] = Drill) -> LoadedDrill:
    """Read a drill and check that the files it references exist. Raises UsageProblem with the file, line and column."""
    file = read_yaml(path)
    if not isinstance(file.data, dict):
        raise file.error_at((), message("not a drill file: expected YAML keys, starting with `version: 2`"))
    models = (*_SETUP_MODELS, *_PROCEDURE_MODELS, Servers, SftpServer, S3Server, Redirect)
    spec = validate_yaml(file, model, models, _is_text_field, empty_fields=_find_empty_values(file))
    if spec.env_file and (env_file := path.parent / spec.env_file).exists():  # else `require_files` reports it
        spec = spec.with_env_file_variables(read_env_file(env_file))
    drill = LoadedDrill(file, spec)
    label_entries(spec, Path(), [str(carried.path) for carried in drill.carried.values() if carried.path.is_file()])
    if check_files:
        drill.require_files()
    return drill


# The models whose keys are suggested for a misspelt key.
_SETUP_MODELS = (LabSection, NodeSection, External, ClientSection, StackFile, Login)
_PROCEDURE_MODELS = (Step, Probe, Data, Query, JudgeSection, Targets, UpgradeSection)
# The keys whose values keep their spelling: 2024.10 and 007 are numbers to YAML.
_TEXT_KEYS = {"stdin", "contains", "equals", "engine", "daemon_json", "volume", "user", "stdin_file"}
_TEXT_LISTS = {"volumes", "binds", "exclude", "ignore", "accept_unproven", "any_age"}
# An empty value at or below these keys drops no check, so it counts as omitted and only gets a warning.
_SETUP_KEYS = {"lab", "stack", "procedure"}


def _is_text_field(key_path: _KeyPath) -> bool:
    if key_path[:1] == ("data",) and len(key_path) == 3 and key_path[1] in _TEXT_LISTS:  # such as data.volumes[0]
        return True
    if key_path[:2] == ("data", "backup_files"):
        return True
    if key_path[:1] == ("redirect",):
        return key_path[2:3] in (("environment",), ("unset",))
    if key_path[:2] == ("data", "databases"):
        return key_path[3:] not in (("writer",), ("max_lag",), ("accept_copy",))
    is_in_text_section = key_path[:1] in (("variables",), ("external",)) or "nodes" in key_path or "headers" in key_path
    return is_in_text_section or (bool(key_path) and key_path[-1] in _TEXT_KEYS)


def _find_empty_values(file: YamlFile) -> Iterator[_KeyPath]:
    """Yield the key path of each missing value that would drop a check, and blank probe check (it always passes)."""
    for key_path, text in file.texts.items():  # each value as it is spelled in the file
        if str(key_path[0]).startswith("x-") or key_path[0] in _SETUP_KEYS:
            continue
        is_probe_check = key_path[0] == "probes" and key_path[2:] in (("contains",), ("exec",))  # probes[N].KEY
        is_blank = not (text.strip() if key_path[-1] == "exec" else text)  # spaces are a valid `contains`
        if (is_probe_check and is_blank) or (not text and _is_null(file.data, key_path)):
            yield key_path


def _is_null(data: Any, key_path: _KeyPath) -> bool:
    try:
        return reduce(getitem, key_path, data) is None
    except LookupError, TypeError:  # a key that is not text, which validation reports
        return False
