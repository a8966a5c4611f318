"""Assemble the text of a new drill.yaml from the project's settings and its procedure."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path, PurePosixPath
from typing import Any

import yaml

from swarmdrill._internal.base.documents.validation import FILL_IN
from swarmdrill._internal.base.documents.yaml_file import is_read_as_text
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.init.procedure import Procedure, is_system_path
from swarmdrill._internal.request.declared import why_bind_unsupported, why_volume_unsupported
from swarmdrill._internal.request.stacks import binds, placement
from swarmdrill._internal.request.stacks.needs import is_bound_volume, referenced_keys
from swarmdrill._internal.request.stacks.resolved import Model, ResolvedStack, section
from swarmdrill._internal.request.variables import interpolate

_HTTP_PORTS = (80, 3000, 5000, 5601, 8000, 8080, 8081, 8888, 9090, 9093, 9100, 15672)
_COMMENTS = {
    "lab": "The default is `managers: 3`. The lab is offline: to permit a test server, add `allow: [HOST:PORT]`.",
    "external": "What the stacks expect to exist. The lab creates it, with placeholder content.",
    "prepare": "Objects that no stack creates. Replace the placeholder content where a service needs a valid value.",
    "data": "The drill fails if these lose data. Add `seed` steps for test data, and any other `databases`.",
    "upgrade": "Production's packages, for `swarmdrill upgrade`. Add your upgrade procedure here, under `steps`.",
    "probes": "`status: baseline` requires the status seen before the backup. Add `contains` to check the content.",
}
KEEP_COMMENT = "The backup's destination. It is lost with its disk: see `copied_off` if you copy it elsewhere."
NO_DATA = message("This draft checks no data. List your data under `data`, or name the stacks that mount it.")
# What a blank asks for, by its key. In a draft's sections, a blank is None.
_BLANKS = {"run": "the command", "on": "where it runs", "keep": "the destination", "disasters": "the disaster"}
_BLANK = re.compile(r"(?m)^(  -|  [- ] (?P<key>run|on):) null$")
_MAX_WIDTH = 120
_VARIABLES_COMMENT = "  # PLACEHOLDERS, used only while these variables are not exported.\n"


@dataclass
class Draft:
    """A new drill.yaml: its top-level `sections` in order, and the `notes` that are added as comments."""

    sections: dict[str, Any]
    notes: list[str] = field(default_factory=list)
    # Errors in the stacks. They are printed but not saved, because they can quote the values of variables.
    problems: list[str] = field(default_factory=list)
    stacks: Mapping[str, ResolvedStack] = field(default_factory=dict)
    hosts: Sequence[str] = ()  # the swarm's host names, or the lab's if the swarm is unknown
    smallest_lab: dict[str, Any] | None = None  # `lab` with one manager, if the stacks fit and the swarm is unknown
    has_own_deployment: bool = False  # the user's command deploys the stacks, so the draft knows none

    def to_yaml(self, name: str, schema_file: str, procedure: Procedure) -> str:
        """Return the text of the drill called `name`. `schema_file` is the name of its JSON Schema file."""
        # Merge the draft's `prepare` steps with the procedure's, the draft's first, in the procedure's position.
        sections = {key: value for key, value in self.sections.items() if key != "prepare"} | dict(procedure.sections)
        sections["prepare"] = [*self.sections.get("prepare", ()), *sections.get("prepare", ())]
        data = sections.get("data", {})
        if procedure.backup_files and (stores := [*data.get("volumes", ()), *data.get("binds", ())]):
            sections["data"] = data | {"backup_files": dict.fromkeys(stores, procedure.backup_files)}
        comments = _COMMENTS | dict(procedure.comments)
        if not self.sections.get("prepare"):
            del comments["prepare"]  # it describes the draft's steps, not the procedure's
        lists_data = any(data.get(key) for key in ("volumes", "binds", "databases"))
        if lists_data and "disasters" in comments:
            comments["disasters"] += (
                "\nAdd data-damaged to also test a restore over existing data, as after a bad upgrade."
            )
        lines = [f"# yaml-language-server: $schema=./{schema_file}\nversion: 2\n", _dump_key("name", name)]
        lines += [f"# {' '.join(note.split())}\n" for note in self.notes]
        for key, value in sections.items():
            if value:
                if key in comments:
                    lines += ["\n", *(f"# {line}\n" for line in comments[key].splitlines())]
                lines.append(_dump_key(key, value).replace("\n  variables:", f"\n{_VARIABLES_COMMENT}  variables:"))
            elif key == "probes":  # show a commented-out example instead
                lines.append('#probes: [{http: "http://{node}:8080/", contains: hello}]\n')
        return "".join(lines)

    def path_of(self, bind_entry: str) -> PurePosixPath:
        """Return the path on a node of an entry such as ./uploads or ${ROOT}/uploads."""
        return PurePosixPath(binds.entry_to_path(self.interpolate(bind_entry), Path()))

    def interpolate(self, entry: str) -> str:
        """Fill in the stacks' variables."""
        variables = {name: value for stack in self.stacks.values() for name, value in stack.variables.items()}
        return interpolate(entry, variables)

    @property
    def stack_files(self) -> list[str]:
        """The stacks' files and their overrides, as drill.yaml names them."""
        if self.has_own_deployment:
            return []
        stacks = self.sections.get("stacks") or [{"file": self.sections["stack"]}]
        files = (file for stack in stacks for file in (stack["file"], *stack.get("overrides", ())))
        return list(dict.fromkeys(files))

    @property
    def has_data(self) -> bool:
        """Whether the stacks keep data on their nodes. A service without tasks can still have some."""
        return (
            self.has_own_deployment
            or bool(self.sections.get("data"))
            or any(
                is_backed_up(section(stack.file.data, "volumes", key))
                for stack in self.stacks.values()
                for service in stack.services.values()
                for key in referenced_keys(service, "volumes")
            )
        )


def data_section(stacks: Mapping[str, ResolvedStack]) -> dict[str, list[str]]:
    """Return the drill's `data` section: the backed-up volumes that are mounted by services with tasks."""
    volumes = {
        f"{name}_{key}"
        for name, stack in stacks.items()
        for service in stack.services.values()
        if placement.required_node_count(service)  # 0 for a service with no replicas
        for key in referenced_keys(service, "volumes")
        if key in section(stack.file.data, "volumes") and is_backed_up(section(stack.file.data, "volumes", key))
    }
    return {"volumes": sorted(volumes)} if volumes else {}


def is_backed_up(volume: Model) -> bool:
    """Whether the recommended scripts back up a volume's files."""
    is_system = is_bound_volume(volume) and is_system_path(volume["driver_opts"]["device"])
    return not (why_volume_unsupported(volume) or is_system)


def is_data_path(path: str) -> bool:
    return not (is_system_path(path) or why_bind_unsupported(path) or path.endswith((".sock", ".socket")))


def probe_for(published_port: int, target_port: int, path: str = "/") -> dict[str, str]:
    """Return an HTTP probe if the container's port is customary for HTTP, else a TCP probe."""
    # HTTPS ports get a TCP probe, because the service may lack a certificate in the lab.
    if target_port in _HTTP_PORTS:
        return {"http": f"http://{{node}}:{published_port}{path}", "status": "baseline"}
    return {"tcp": f"{{node}}:{published_port}"}


class _Dumper(yaml.SafeDumper):
    def increase_indent(self, flow: bool = False, indentless: bool = False) -> None:  # noqa: ARG002
        super().increase_indent(flow, indentless=False)  # indent list items below their key

    def resolve(self, kind: Any, value: Any, implicit: Any) -> Any:
        """Leave a step's `on` without quotes. Only YAML 1.1 reads it as true."""
        return self.DEFAULT_SCALAR_TAG if value == "on" else super().resolve(kind, value, implicit)


def _represent_text(dumper: _Dumper, text: str) -> yaml.ScalarNode:
    """Quote the text that YAML 1.2 reads as another type, such as 09 or 1e3. PyYAML only knows YAML 1.1."""
    if "\n" in text and len(text.split()) == 1:  # a step's answer, which the manual writes as "y\n"
        return dumper.represent_scalar("tag:yaml.org,2002:str", text, style='"')
    if "\n" in text:
        return dumper.represent_scalar("tag:yaml.org,2002:str", text, style="|")
    return dumper.represent_scalar("tag:yaml.org,2002:str", text, style=None if is_read_as_text(text) else "'")


_Dumper.add_representer(str, _represent_text)


def has_blank(section_value: object) -> bool:
    """Return whether a section is a list with a blank entry, or with a step that has a blank value."""
    entries = section_value if isinstance(section_value, list) else []
    return any(entry is None or (isinstance(entry, dict) and None in entry.values()) for entry in entries)


def _dump_key(key: str, value: object) -> str:
    """Return a top-level key as YAML, with each innermost list or mapping on one line unless that gets too long."""
    dump = partial(yaml.dump, {key: value}, Dumper=_Dumper, sort_keys=False, allow_unicode=True, width=1000)
    # In PyYAML, None puts the innermost collections on one line. For a string value, that would give `{key: value}`.
    compact = str(dump(default_flow_style=False if isinstance(value, str) else None))
    # The drill is rejected until the user has filled in these blanks.
    if has_blank(value):
        block = str(dump(default_flow_style=False))
        return _BLANK.sub(lambda found: f"{found[1]}  {FILL_IN} {_BLANKS[found['key'] or key]}", block)
    return compact if max(map(len, compact.splitlines())) <= _MAX_WIDTH else str(dump(default_flow_style=False))
