"""Every YAML block on the path from the README can be copied as it stands."""

import re

import pytest
import yaml

from fakes import ROOT
from swarmdrill._internal.base.documents.yaml_file import read_yaml
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.request.drill_file import UpgradeDrill, read_drill

PAGES = ("README.md", *(f"docs/{name}.md" for name in ("install", "your-stacks", "verify", "upgrade", "deploy")))
# What a part of a drill leaves out, with the keys that take the place of each.
REST = {
    ("version",): "version: 2",
    ("stack", "stacks", "deploy"): "stack: compose.yaml",
    ("backup",): "backup: [{run: save}]",
    ("restore",): "restore: [{run: load}]",
}


def list_blocks():
    for page in PAGES:
        blocks = re.findall(r"(?ms)^```ya?ml\n(.*?)^```", (ROOT / page).read_text(encoding="utf-8"))
        yield from (pytest.param(block, id=f"{page}-{number}") for number, block in enumerate(blocks, 1))


def load(block, directory):
    file = directory / "drill.yaml"
    file.write_text(block, encoding="utf-8")
    data = read_yaml(file).data
    if isinstance(data, list):  # an Ansible playbook
        assert all("hosts" in play for play in yaml.safe_load(block))
        return
    rest = [line for keys, line in REST.items() if data.keys().isdisjoint(keys)]
    file.write_text("\n".join([block, *rest]), encoding="utf-8")
    read_drill(file, check_files=False, model=UpgradeDrill)


@pytest.mark.parametrize("block", [*list_blocks()])
def test_block_loads(block, tmp_path):
    load(block, tmp_path)


def test_comma_in_an_unquoted_command_is_noticed(tmp_path):
    with pytest.raises(UsageProblem, match="unknown field"):
        load('data: {seed: [{service: db, run: psql -c "select generate_series(1, 500)"}]}', tmp_path)
