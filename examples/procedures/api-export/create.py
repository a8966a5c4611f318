#!/usr/bin/python3
"""Create what was exported and is not there. The content of each secret is in a file of its name, in `vault`."""

import base64
import json
import subprocess
from pathlib import Path

BACKUP, VAULT = Path("/srv/backup"), Path("vault")
CURL = ("curl", "--silent", "--show-error", "--fail-with-body", "--unix-socket", "/run/docker.sock")
OF_NETWORKS = ("Name", "Driver", "Labels", "Attachable", "Internal")


def api(path, *more):
    """The engine's answer."""
    return json.loads(subprocess.check_output([*CURL, *more, f"http://docker/{path}"]))


def name(each):
    """Networks have no `Spec`."""
    return each.get("Spec", each)["Name"]


def spec(kind, each):
    """What it is created from."""
    if kind == "networks":
        return {field: each[field] for field in OF_NETWORKS}
    if kind == "secrets":
        return {**each["Spec"], "Data": base64.b64encode((VAULT / name(each)).read_bytes()).decode()}
    return each["Spec"]


# Services name the others by their ids.
new_ids = {}
for kind in ("networks", "configs", "secrets", "services"):
    there = {name(each) for each in api(kind)}
    for each in json.loads((BACKUP / f"{kind}.json").read_text()):
        if name(each) not in there:
            text = json.dumps(spec(kind, each))
            for old, new in new_ids.items():
                text = text.replace(old, new)
            made = api(f"{kind}/create", "--header", "Content-Type: application/json", "--data", text)
            new_ids[each.get("ID") or each["Id"]] = made.get("ID") or made["Id"]
