"""The parts of a new drill.yaml that depend on the project, and the file's text."""

from dataclasses import dataclass, field
from importlib.resources import files
from typing import Any

import yaml

_HTTP_PORTS = (80, 3000, 5000, 5601, 8000, 8080, 8081, 8888, 9090, 9093, 9100, 15672)
_COMMENTS = {
    "lab": "The lab can reach nothing outside itself. To permit a test server, add `allow: [HOST:PORT]`.",
    "external": "What the stacks expect to exist. The lab creates it, with placeholder content.",
    "prepare": "Objects that no stack creates. Replace the placeholder content where a service needs a valid value.",
    "probes": "`status: baseline` requires the status seen before the backup. Add `contains` to check the content.",
}
_PLACEHOLDERS = "  # PLACEHOLDERS, used only while these variables are not exported.\n"


@dataclass
class Draft:
    """Top-level keys of drill.yaml, in the order in which they are written."""

    keys: dict[str, Any]
    notes: list[str] = field(default_factory=list)
    # Shown but not written, because they can quote the values of variables.
    problems: list[str] = field(default_factory=list)

    def text(self, name: str, schema: str) -> str:
        """Return the whole file."""
        parts = [f"# yaml-language-server: $schema=./{schema}\nversion: 1\n{_dump('name', name)}"]
        for key, value in self.keys.items():
            if value:
                dumped = _dump(key, value).replace("\n  variables:", f"\n{_PLACEHOLDERS}  variables:")
                parts.append(f"# {_COMMENTS[key]}\n{dumped}" if key in _COMMENTS else dumped)
        if not self.keys.get("probes"):
            parts.append('#probes: [{http: "http://{node}:8080/", contains: hello}]\n')
        parts += [f"# {' '.join(note.split())}\n" for note in self.notes]
        return "\n".join([*parts, (files(__package__) / "procedure.yaml").read_text(encoding="utf-8")])


def probe_for(published: int, target: int) -> dict[str, str]:
    """Return a probe for a TCP port. It uses HTTP only where that is customary; TLS may lack a certificate in a lab."""
    if target in _HTTP_PORTS:
        return {"http": f"http://{{node}}:{published}/", "status": "baseline"}
    return {"tcp": f"{{node}}:{published}"}


class _Dumper(yaml.SafeDumper):
    def increase_indent(self, flow: bool = False, indentless: bool = False) -> None:  # noqa: ARG002
        """Indent list items below their key."""
        super().increase_indent(flow, indentless=False)


def _dump(key: str, value: object) -> str:
    return yaml.dump({key: value}, Dumper=_Dumper, sort_keys=False, allow_unicode=True, width=1000)
